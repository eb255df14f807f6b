// The scalar functions, operators and casts, and how PostgreSQL chooses among them.
#pragma once

#include <span>

#include "services/streams/types/value.h"

namespace asterism::streams {

class Zone;

struct Argument {
  const Value* value = nullptr;
  Type type = Type::unknown;
};

/// The arguments of one call, by reference.
class Arguments {
 public:
  explicit Arguments(std::span<const Argument> arguments, const Zone* zone = nullptr)
      : arguments_(arguments), zone_(zone) {}

  /// The time zone that the call is bound to (zoned_calls.h). Null: UTC, and no names of zones.
  const Zone* zone() const { return zone_; }

  size_t size() const { return arguments_.size(); }
  const Value& operator[](size_t index) const { return *arguments_[index].value; }
  Type type(size_t index) const { return arguments_[index].type; }

  bool boolean(size_t index) const { return std::get<bool>((*this)[index]); }
  int64_t integer(size_t index) const { return std::get<int64_t>((*this)[index]); }
  double real(size_t index) const { return std::get<double>((*this)[index]); }
  std::string_view text(size_t index) const { return std::get<std::string>((*this)[index]); }
  const Numeric& numeric(size_t index) const { return std::get<Numeric>((*this)[index]); }
  const Interval& interval(size_t index) const { return std::get<Interval>((*this)[index]); }

 private:
  std::span<const Argument> arguments_;
  const Zone* zone_;
};

/// Of a variadic function.
inline constexpr size_t arguments_max = 100;

/// It yields the same for the same arguments, on any thread. Instances live as long as the program.
struct Function {
  using Body = SqlResult<Value> (*)(const Function& self, Arguments arguments);

  /// "lower", an operator ("+", "~~" for LIKE) or "cast".
  std::string_view name;
  /// A parameter of type unknown takes an argument of any type, which the caller must not cast (as in concat).
  std::vector<Type> parameters;
  Type result = Type::unknown;
  bool is_strict = true;  // a null argument yields null, and the body is not called
  bool may_fail = true;
  Body body = nullptr;

  /// What stored plans name it by: "+(int4,int4)int4".
  std::string signature() const;
};

/// The registry has these as functions of the count of the pairs, and of the sums of x, y, x², y² and xy.
inline constexpr std::string_view pair_statistics[] = {"corr",      "covar_pop",      "covar_samp", "regr_avgx",
                                                       "regr_avgy", "regr_intercept", "regr_r2",    "regr_slope",
                                                       "regr_sxx",  "regr_sxy",       "regr_syy"};

/// Null if there is none.
const Function* function_with(std::string_view signature);

/// Chooses as chapter 10 of PostgreSQL's manual says; an argument may be of type unknown. The caller casts each
/// argument to its parameter. Errors: undefined_function, ambiguous_function, with PostgreSQL's messages.
/// Variadic functions, "greatest" and "least" among them, get one parameter for each argument. The parameters of a
/// comparison may differ in type (int4 and int8), but their values can always be given to compare() and append_key().
SqlResult<const Function*> resolve_function(std::string_view name, std::span<const Type> arguments);
SqlResult<const Function*> resolve_operator(std::string_view name, std::span<const Type> arguments);

/// Each allows the casts of those before it.
enum class CastContext : uint8_t { implicit, assignment, explicit_cast };
/// For two different types; unknown casts to all. Null if the context allows no such cast.
const Function* find_cast(Type from, Type to, CastContext context);

/// The type of the branches of a UNION, CASE, VALUES or COALESCE, which `construct` names. Text if all are unknown.
/// Errors: datatype_mismatch.
SqlResult<Type> common_type(std::span<const Type> types, std::string_view construct);

}  // namespace asterism::streams
