#include "services/applications/erlang/term.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>

#include "engine/base/utf8.h"
#include "services/applications/erlang/big_integer.h"

namespace asterism::applications {

Term::Term(Kind kind, Bytes text, std::vector<Term> items) : kind_(kind) {
  if (text.empty() && items.empty()) return;
  size_t weight = content_weight + text.size();
  for (const Term& item : items) weight += item.weight();
  content_ = new Content{std::move(text), std::move(items), weight};
}

void Term::Content::destroy() const { delete this; }

Term Term::integer(int64_t value) {
  Term term;
  term.kind_ = Kind::integer;
  term.number_ = value;
  return term;
}

Term Term::real(double value) {
  Term term(Kind::real, {}, {});
  term.number_ = std::bit_cast<int64_t>(value);
  return term;
}

Term Term::atom(std::string_view name) { return {Kind::atom, Bytes(name), {}}; }
Term Term::binary(Bytes bytes) { return {Kind::binary, std::move(bytes), {}}; }
Term Term::tuple(std::vector<Term> items) { return {Kind::tuple, {}, std::move(items)}; }
Term Term::list(std::vector<Term> items) { return {Kind::list, {}, std::move(items)}; }
Term Term::improper_list(std::vector<Term> items) { return {Kind::improper_list, {}, std::move(items)}; }
Term Term::opaque(Bytes encoded) { return {Kind::opaque, std::move(encoded), {}}; }

Term Term::boolean(bool value) {
  static thread_local const auto* const shared = new std::array{atom("false"), atom("true")};
  return (*shared)[value ? 1 : 0];
}

Term Term::nil() {
  static thread_local const auto* const shared = new Term(atom("nil"));
  return *shared;
}

Term Term::pid(std::string_view node, uint32_t creation, uint64_t number) {
  Term term(Kind::pid, Bytes(node), {});
  term.creation_ = creation;
  return term.with_number(number);
}

Term Term::with_number(uint64_t number) const {
  Term term = *this;
  term.number_ = static_cast<int64_t>(number);
  return term;
}

Term Term::reference(std::string_view node, uint32_t creation, Bytes words) {
  Term term(Kind::reference, Bytes(node), {binary(std::move(words))});
  term.creation_ = creation;
  return term;
}

Term Term::map(std::vector<std::pair<Term, Term>> entries) {
  std::map<Term, Term> sorted;
  for (auto& [key, value] : entries) sorted.emplace_hint(sorted.end(), std::move(key), std::move(value));
  std::vector<Term> items;
  items.reserve(2 * entries.size());
  for (auto& [key, value] : sorted) {
    items.push_back(key);
    items.push_back(std::move(value));
  }
  return {Kind::map, {}, std::move(items)};
}

const Term& Term::operator[](size_t index) const {
  static const Term none;
  return index < items().size() ? items()[index] : none;
}

const Term* Term::find(std::string_view key) const {
  for (size_t i = 0; is(Kind::map) && i < items().size(); i += 2)
    if (items()[i].is(Kind::binary) && items()[i].text() == key) return &items()[i + 1];
  return nullptr;
}

std::strong_ordering operator<=>(const Term& a, const Term& b) {
  if (a.kind_ != b.kind_) return a.kind_ <=> b.kind_;
  if (a.number_ != b.number_) return a.number_ <=> b.number_;
  if (a.creation_ != b.creation_) return a.creation_ <=> b.creation_;
  if (a.content_ == b.content_) return std::strong_ordering::equal;
  if (const int order = a.text().compare(b.text()); order != 0) return order <=> 0;
  const auto left = a.items(), right = b.items();
  return std::lexicographical_compare_three_way(left.begin(), left.end(), right.begin(), right.end());
}

namespace {

constexpr size_t printed_bytes_max = 1000;

void print_term(const Term& term, std::string& out);

void print_items(const Term& term, std::string_view open, char close, std::string& out) {
  out += open;
  const auto items = term.items();
  for (size_t i = 0; i < items.size(); ++i) {
    if (term.is(Term::Kind::map) && i % 2 == 1)
      out += " => ";
    else if (i > 0)
      out += term.is(Term::Kind::improper_list) && i + 1 == items.size() ? '|' : ',';
    if (out.size() > printed_bytes_max) {
      out += "...";
      break;
    }
    print_term(items[i], out);
  }
  out += close;
}

void print_term(const Term& term, std::string& out) {
  using enum Term::Kind;
  switch (term.kind()) {
    case integer:
      out += fmt::to_string(term.number());
      break;
    case real:
      out += fmt::format("{:#}", term.real_number());
      break;
    case atom:
      out += term.text();
      break;
    case binary:
      out += fmt::format("<<\"{}\">>", to_utf8(term.text().substr(0, printed_bytes_max)));
      break;
    case pid:
      out += fmt::format("<{}.{}>", term.text(), term.number());
      break;
    case reference:
      out += fmt::format("#Ref<{}.{}>", term.text(), to_hex(term[0].text()));
      break;
    case opaque:
      out += big_integer_text(term).value_or("#Opaque");
      break;
    case tuple:
      print_items(term, "{", '}', out);
      break;
    case map:
      print_items(term, "#{", '}', out);
      break;
    case list:
    case improper_list:
      print_items(term, "[", ']', out);
      break;
  }
}

}  // namespace

std::string to_string(const Term& term) {
  std::string out;
  print_term(term, out);
  return out;
}

}  // namespace asterism::applications
