// The arithmetic and bit operators of numbers, and abs, mod and div.
#include "services/streams/functions/floats.h"
#include "services/streams/functions/registry.h"
#include "services/streams/types/scan.h"

namespace asterism::streams {

namespace {

SqlResult<Value> checked_integer(Type type, Int128 result) {
  const auto narrow = static_cast<int64_t>(result);
  if (narrow != result || !is_in_range(type, narrow)) return out_of_range(type);
  return narrow;
}

SqlResult<Value> integer_sum(const Function& self, Arguments in) {
  return checked_integer(self.result, Int128{in.integer(0)} + in.integer(1));
}

SqlResult<Value> integer_difference(const Function& self, Arguments in) {
  return checked_integer(self.result, Int128{in.integer(0)} - in.integer(1));
}

SqlResult<Value> integer_product(const Function& self, Arguments in) {
  return checked_integer(self.result, Int128{in.integer(0)} * in.integer(1));
}

SqlResult<Value> integer_negation(const Function& self, Arguments in) {
  return checked_integer(self.result, -Int128{in.integer(0)});
}

SqlResult<Value> integer_quotient(const Function& self, Arguments in) {
  if (in.integer(1) == 0) return division_by_zero_error();
  if (in.integer(1) == -1) return integer_negation(self, in);  // dividing the least integer would trap
  return in.integer(0) / in.integer(1);
}

SqlResult<Value> integer_remainder(const Function&, Arguments in) {
  if (in.integer(1) == 0) return division_by_zero_error();
  if (in.integer(1) == -1) return int64_t{0};  // dividing the least integer would trap
  return in.integer(0) % in.integer(1);
}

SqlResult<Value> integer_abs(const Function& self, Arguments in) {
  return in.integer(0) < 0 ? integer_negation(self, in) : in[0];
}

SqlResult<Value> bit_and(const Function&, Arguments in) { return in.integer(0) & in.integer(1); }
SqlResult<Value> bit_or(const Function&, Arguments in) { return in.integer(0) | in.integer(1); }
SqlResult<Value> bit_xor(const Function&, Arguments in) { return in.integer(0) ^ in.integer(1); }
SqlResult<Value> bit_not(const Function&, Arguments in) { return ~in.integer(0); }

/// The count wraps around as in the processor's instructions, and bits that leave the type are lost.
SqlResult<Value> bit_shift(const Function& self, Arguments in) {
  const int64_t count = in.integer(1) & (self.result == Type::int8 ? 63 : 31);
  if (self.name == ">>") return in.integer(0) >> count;
  const int unused_bits = 64 - 8 * size_of(self.result);
  return in.integer(0) << count << unused_bits >> unused_bits;
}

bool has_infinite_operand(Arguments in) { return std::isinf(in.real(0)) || std::isinf(in.real(1)); }

SqlResult<Value> float_sum(const Function& self, Arguments in) {
  return checked_float(self.result, in.real(0) + in.real(1), {.allows_infinity = has_infinite_operand(in)});
}

SqlResult<Value> float_difference(const Function& self, Arguments in) {
  return checked_float(self.result, in.real(0) - in.real(1), {.allows_infinity = has_infinite_operand(in)});
}

SqlResult<Value> float_product(const Function& self, Arguments in) {
  const bool has_zero = in.real(0) == 0 || in.real(1) == 0;
  return checked_float(self.result, in.real(0) * in.real(1),
                       {.allows_infinity = has_infinite_operand(in), .allows_zero = has_zero});
}

SqlResult<Value> float_quotient(const Function& self, Arguments in) {
  const double dividend = in.real(0);
  const double divisor = in.real(1);
  if (divisor == 0 && !std::isnan(dividend)) return division_by_zero_error();
  return checked_float(self.result, dividend / divisor,
                       {.allows_infinity = std::isinf(dividend), .allows_zero = dividend == 0 || std::isinf(divisor)});
}

SqlResult<Value> float_negation(const Function&, Arguments in) { return -in.real(0); }
SqlResult<Value> float_abs(const Function&, Arguments in) { return std::abs(in.real(0)); }

SqlResult<Value> numeric_sum(const Function&, Arguments in) { return (in.numeric(0) + in.numeric(1)).checked(); }
SqlResult<Value> numeric_difference(const Function&, Arguments in) { return (in.numeric(0) - in.numeric(1)).checked(); }
SqlResult<Value> numeric_product(const Function&, Arguments in) { return (in.numeric(0) * in.numeric(1)).checked(); }
SqlResult<Value> numeric_quotient(const Function&, Arguments in) { return divide(in.numeric(0), in.numeric(1)); }
SqlResult<Value> numeric_remainder(const Function&, Arguments in) { return modulo(in.numeric(0), in.numeric(1)); }
SqlResult<Value> numeric_negation(const Function&, Arguments in) { return -in.numeric(0); }
SqlResult<Value> numeric_abs(const Function&, Arguments in) { return in.numeric(0).abs(); }

SqlResult<Value> numeric_whole_quotient(const Function&, Arguments in) {
  const Numeric& divisor = in.numeric(1);
  if (divisor.sign() == 0) return divide(in.numeric(0), divisor);  // NaN, or the error
  return in.numeric(0).quotient(divisor, 0, Rounding::toward_zero).checked();
}

SqlResult<Value> unary_plus(const Function&, Arguments in) { return in[0]; }

void add_integer_arithmetic(Registry& registry, Type type) {
  for (const Type other : integer_types) {
    const Type wider = std::max(type, other);
    registry.add("+", {type, other}, wider, integer_sum);
    registry.add("-", {type, other}, wider, integer_difference);
    registry.add("*", {type, other}, wider, integer_product);
    registry.add("/", {type, other}, wider, integer_quotient);
  }
  for (const std::string_view name : {"%", "mod"}) registry.add(name, {type, type}, type, integer_remainder);
  for (const std::string_view name : {"@", "abs"}) registry.add(name, {type}, type, integer_abs);
  for (const std::string_view name : {"<<", ">>"}) registry.add_total(name, {type, Type::int4}, type, bit_shift);
  registry.add("-", {type}, type, integer_negation);
  registry.add_total("+", {type}, type, unary_plus);
  registry.add_total("&", {type, type}, type, bit_and);
  registry.add_total("|", {type, type}, type, bit_or);
  registry.add_total("#", {type, type}, type, bit_xor);
  registry.add_total("~", {type}, type, bit_not);
}

void add_float_arithmetic(Registry& registry, Type type) {
  for (const Type other : float_types) {
    const Type wider = std::max(type, other);
    registry.add("+", {type, other}, wider, float_sum);
    registry.add("-", {type, other}, wider, float_difference);
    registry.add("*", {type, other}, wider, float_product);
    registry.add("/", {type, other}, wider, float_quotient);
  }
  for (const std::string_view name : {"@", "abs"}) registry.add_total(name, {type}, type, float_abs);
  registry.add_total("-", {type}, type, float_negation);
  registry.add_total("+", {type}, type, unary_plus);
}

}  // namespace

void add_arithmetic(Registry& registry) {
  using enum Type;
  for (const Type type : integer_types) add_integer_arithmetic(registry, type);
  for (const Type type : float_types) add_float_arithmetic(registry, type);
  registry.add("+", {numeric, numeric}, numeric, numeric_sum);
  registry.add("-", {numeric, numeric}, numeric, numeric_difference);
  registry.add("*", {numeric, numeric}, numeric, numeric_product);
  registry.add("/", {numeric, numeric}, numeric, numeric_quotient);
  registry.add("div", {numeric, numeric}, numeric, numeric_whole_quotient);
  for (const std::string_view name : {"%", "mod"}) registry.add(name, {numeric, numeric}, numeric, numeric_remainder);
  for (const std::string_view name : {"@", "abs"}) registry.add_total(name, {numeric}, numeric, numeric_abs);
  registry.add_total("-", {numeric}, numeric, numeric_negation);
  registry.add_total("+", {numeric}, numeric, unary_plus);
}

}  // namespace asterism::streams
