// Erlang's values, which are also the messages of all processes. Pure.
#pragma once

#include <boost/smart_ptr/intrusive_ptr.hpp>
#include <compare>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "engine/base/bytes.h"

namespace asterism::applications {

/// Immutable; copies share their content, and so must stay on one thread. Accessors of another kind yield 0 or nothing,
/// so a term of any shape can be taken apart without checks.
class Term {
 public:
  /// `opaque`: big integers, bit strings, funs and ports, which are kept as they were encoded.
  enum class Kind : uint8_t { list, integer, real, atom, binary, pid, reference, tuple, improper_list, map, opaque };
  static constexpr size_t atom_bytes_max = 255;
  /// The weight of a term without content, and what any content adds.
  static constexpr size_t own_weight = 32, content_weight = 96;

  /// The empty list.
  Term() = default;
  static Term integer(int64_t value);
  static Term real(double value);
  /// `name` is UTF-8.
  static Term atom(std::string_view name);
  static Term boolean(bool value);
  /// The atom `nil`, which is Lua's nil and JSON's null.
  static Term nil();
  static Term binary(Bytes bytes);
  static Term pid(std::string_view node, uint32_t creation, uint64_t number);
  static Term reference(std::string_view node, uint32_t creation, Bytes words);
  static Term tuple(std::vector<Term> items);
  static Term list(std::vector<Term> items);
  /// The last item is the tail.
  static Term improper_list(std::vector<Term> items);
  /// Of equal keys the first is kept.
  static Term map(std::vector<std::pair<Term, Term>> entries);
  static Term opaque(Bytes encoded);

  Kind kind() const { return kind_; }
  bool is(Kind kind) const { return kind_ == kind; }
  bool is_atom(std::string_view name) const { return is(Kind::atom) && text() == name; }
  /// Whether it is a tuple of this size that begins with this atom.
  bool is_tagged(std::string_view tag, size_t size) const {
    return is(Kind::tuple) && items().size() == size && items()[0].is_atom(tag);
  }
  /// Of an integer or a pid.
  int64_t number() const { return is(Kind::real) ? 0 : number_; }
  double real_number() const { return is(Kind::real) ? std::bit_cast<double>(number_) : 0; }
  uint32_t creation() const { return creation_; }
  /// An atom's name, a binary's bytes, the node of a pid or a reference.
  BytesView text() const { return content_ ? BytesView(content_->text) : BytesView(); }
  /// A map has keys and values in turn, sorted by key; a reference has its words as one binary.
  std::span<const Term> items() const { return content_ ? content_->items : std::span<const Term>(); }
  /// The empty list beyond the end.
  const Term& operator[](size_t index) const;
  /// A map's value for the key that is this binary, or null.
  const Term* find(std::string_view key) const;
  /// About the bytes of memory that it takes.
  size_t weight() const { return own_weight + (content_ ? content_->weight : 0); }
  /// Another pid of the same node.
  Term with_number(uint64_t number) const;

  /// A total order, which is not Erlang's.
  friend std::strong_ordering operator<=>(const Term& a, const Term& b);
  friend bool operator==(const Term& a, const Term& b) { return (a <=> b) == 0; }

 private:
  struct Content {
    Bytes text;
    std::vector<Term> items;
    size_t weight = 0;
    mutable size_t users = 0;
    friend void intrusive_ptr_add_ref(const Content* content) { ++content->users; }
    friend void intrusive_ptr_release(const Content* content) {
      if (--content->users == 0) content->destroy();
    }
    void destroy() const;
  };
  Term(Kind kind, Bytes text, std::vector<Term> items);

  Kind kind_ = Kind::list;
  uint32_t creation_ = 0;
  int64_t number_ = 0;
  boost::intrusive_ptr<const Content> content_;
};

/// As Erlang's shell prints it, cut after about 1,000 bytes.
std::string to_string(const Term& term);

}  // namespace asterism::applications
