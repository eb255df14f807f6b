// The table of all functions, operators and casts. Private to this folder.
#pragma once

#include <array>
#include <atomic>
#include <deque>
#include <map>

#include "services/streams/functions/function.h"
#include "services/streams/types/array.h"

namespace asterism::streams {

inline constexpr std::array integer_types{Type::int2, Type::int4, Type::int8};
inline constexpr std::array float_types{Type::float4, Type::float8};
/// All but unknown.
inline constexpr std::array known_types{Type::boolean, Type::int2,      Type::int4,        Type::int8,
                                        Type::float4,  Type::float8,    Type::numeric,     Type::text,
                                        Type::date,    Type::timestamp, Type::timestamptz, Type::interval,
                                        Type::jsonb,   Type::bytea,     Type::uuid,        Type::time};

/// A function whose last parameter repeats. It has an instance for each number of arguments, created at its first use.
class Variadic {
 public:
  explicit Variadic(Function shortest) : shortest_(std::move(shortest)) {}

  const Function& shortest() const { return shortest_; }
  /// Null if it does not take so many arguments. Any thread may call it.
  const Function* instance(size_t count) const;

 private:
  Function shortest_;
  mutable std::array<std::atomic<const Function*>, arguments_max + 1> instances_{};
};

class Registry {
 public:
  struct Cast {
    const Function* function = nullptr;
    CastContext context = CastContext::explicit_cast;
  };

  /// Built at the first call, and constant from then on.
  static const Registry& get();

  /// The function is strict and may fail, unless the caller changes that.
  Function& add(std::string_view name, std::initializer_list<Type> parameters, Type result, Function::Body body);
  Function& add(std::string_view name, std::span<const Type> parameters, Type result, Function::Body body);
  /// For a strict function that never fails.
  void add_total(std::string_view name, std::initializer_list<Type> parameters, Type result, Function::Body body);

  void add_variadic(Function shortest);
  Function& add_cast(Type from, Type to, CastContext context, Function::Body body);

  /// Those that take `count` arguments. Casts are not among them.
  std::vector<const Function*> overloads(std::string_view name, size_t count) const;
  const Cast& cast(Type from, Type to) const { return casts_[place_of(from)][place_of(to)]; }
  /// Of the functions and operators, in order.
  std::vector<std::string_view> names() const;

 private:
  struct Named {
    std::vector<const Function*> fixed;
    std::vector<const Variadic*> variadic;
  };

  Registry();
  static size_t place_of(Type type) {
    return static_cast<size_t>(element_of(type)) + (is_array(type) ? type_count : 0);
  }

  std::deque<Function> functions_;
  std::deque<Variadic> variadics_;
  std::map<std::string_view, Named> by_name_;
  std::array<std::array<Cast, 2 * type_count>, 2 * type_count> casts_{};
};

/// Results of type text or bytea. Errors: program_limit_exceeded, above value_bytes_max.
SqlResult<Value> checked_text(std::string&& text);
SqlResult<Value> text_value(std::string_view text);

/// The zone of a call whose argument or result has that type. Null unless it is timestamptz, and the call has a zone.
inline const Zone* zone_for(Type type, Arguments in) {
  return element_of(type) == Type::timestamptz ? in.zone() : nullptr;
}

/// From the hour, the minute and the seconds at `first`. Errors: datetime_field_overflow.
SqlResult<int64_t> time_of_arguments(Arguments in, size_t first);

/// Whether to_char has all of PostgreSQL's patterns that are in the format.
bool has_only_known_patterns(std::string_view format);

/// Each is in the file of its name.
void add_casts(Registry& registry);
void add_comparisons(Registry& registry);
void add_arithmetic(Registry& registry);
void add_mathematics(Registry& registry);
void add_strings(Registry& registry);
void add_encodings(Registry& registry);
void add_like(Registry& registry);
void add_regular_expressions(Registry& registry);
void add_time_arithmetic(Registry& registry);
void add_time_fields(Registry& registry);
void add_window_clocks(Registry& registry);
void add_to_char(Registry& registry);
void add_to_timestamp(Registry& registry);
void add_json(Registry& registry);
void add_sets(Registry& registry);
void add_catalog_texts(Registry& registry);
void add_time_of_day(Registry& registry);
void add_further_mathematics(Registry& registry);
void add_statistics(Registry& registry);
void add_further_strings(Registry& registry);
void add_number_to_char(Registry& registry);
void add_json_edits(Registry& registry);
void add_regular_searches(Registry& registry);
void add_interval_to_char(Registry& registry);
void add_overlaps(Registry& registry);
/// It derives the casts of arrays from those that the registry has.
void add_arrays(Registry& registry);

}  // namespace asterism::streams
