#include "services/keys/json/match.h"

#include <algorithm>
#include <compare>

namespace asterism::keys::documents {

namespace {

Match child_of(Match parent, size_t index) {
  Value& value = *parent.value;
  Value& child = value.is_array() ? value.get_array()[index] : value.get_object().begin()[index].value();
  return {.value = &child, .depth = parent.depth + 1};
}

/// Only two numbers or two strings have an order.
std::partial_ordering order_of(const Value& one, const Value& other) {
  if (one.is_int64() && other.is_int64()) return one.get_int64() <=> other.get_int64();
  if (one.is_number() && other.is_number()) return one.to_number<double>() <=> other.to_number<double>();
  if (one.is_string() && other.is_string()) return BytesView(one.get_string()) <=> BytesView(other.get_string());
  return std::partial_ordering::unordered;
}

class Matcher {
 public:
  Matcher(Value& root, Budget& budget) : root_(root), budget_(budget) {}

  Result<Matches> follow(std::span<const Step> steps, Value& start) {
    Matches matches{{.value = &start}};
    for (const Step& step : steps) {
      TRY_STATUS(budget_.spend(1));
      for (const Match parent : std::exchange(matches, {})) TRY_STATUS(take_step(step, parent, matches));
    }
    return matches;
  }

 private:
  /// A short list is not held against the budget, since a filter makes one for each element and frees it at once.
  Status add(Match match, Matches& out) {
    constexpr size_t held_at_once = 64, bytes_each = 32;
    out.push_back(match);
    return out.size() % held_at_once == 0 ? budget_.hold(held_at_once * bytes_each) : budget_.spend(1);
  }

  Status take_step(const Step& step, Match parent, Matches& out) {
    for (const Selector& selector : step.selectors) {
      TRY_STATUS(budget_.spend(1));
      TRY_STATUS(std::visit([&](const auto& each) { return select(each, parent, out); }, selector));
    }
    if (!step.descends) return {};
    for (size_t i = 0; i < child_count(*parent.value); ++i) TRY_STATUS(take_step(step, child_of(parent, i), out));
    return {};
  }

  Status select(const Bytes& name, Match parent, Matches& out) {
    if (!parent.value->is_object()) return {};
    TRY_STATUS(budget_.spend_on_bytes(name.size()));
    Value* const member = parent.value->get_object().if_contains(name);
    return member != nullptr ? add({.value = member, .depth = parent.depth + 1}, out) : Status();
  }

  Status select(int64_t index, Match parent, Matches& out) {
    if (!parent.value->is_array()) return {};
    const int64_t size = std::ssize(parent.value->get_array());
    if (index < -size || index >= size) return {};
    return add(child_of(parent, static_cast<size_t>(index < 0 ? index + size : index)), out);
  }

  Status select(Wildcard, Match parent, Matches& out) {
    for (size_t i = 0; i < child_count(*parent.value); ++i) TRY_STATUS(add(child_of(parent, i), out));
    return {};
  }

  Status select(const Slice& slice, Match parent, Matches& out) {
    if (!parent.value->is_array()) return {};
    const int64_t size = std::ssize(parent.value->get_array());
    const auto place = [&](int64_t bound) {
      return static_cast<size_t>(std::clamp<int64_t>(bound < 0 ? bound + size : bound, 0, size));
    };
    for (size_t i = place(slice.from); i < place(slice.to); i += static_cast<size_t>(slice.stride))
      TRY_STATUS(add(child_of(parent, i), out));
    return {};
  }

  Status select(const Filter& filter, Match parent, Matches& out) {
    for (size_t i = 0; i < child_count(*parent.value); ++i) {
      const Match child = child_of(parent, i);
      TRY(const bool fits, passes(filter, *child.value));
      if (fits) TRY_STATUS(add(child, out));
    }
    return {};
  }

  Result<bool> passes(const Filter& filter, Value& current) {
    using enum Filter::Kind;
    TRY_STATUS(budget_.spend(1));
    if (filter.kind == negation) {
      TRY(const bool fits, passes(filter.parts[0], current));
      return !fits;
    }
    if (filter.kind == exists) {
      TRY(const Matches matches, matches_of(filter.operands[0], current));
      return !matches.empty();
    }
    if (filter.kind != any && filter.kind != all) return compares(filter, current);
    const bool deciding = filter.kind == any;
    for (const Filter& part : filter.parts) {
      TRY(const bool fits, passes(part, current));
      if (fits == deciding) return deciding;
    }
    return !deciding;
  }

  /// A literal has none.
  Result<Matches> matches_of(const Operand& operand, Value& current) {
    if (operand.kind == Operand::Kind::literal) return Matches();
    return follow(operand.steps, operand.kind == Operand::Kind::from_root ? root_ : current);
  }

  /// Null unless the operand names one value.
  Result<const Value*> value_of(const Operand& operand, Value& current) {
    if (operand.kind == Operand::Kind::literal) return &operand.literal;
    TRY(const Matches matches, matches_of(operand, current));
    return matches.size() == 1 ? matches[0].value : nullptr;
  }

  Result<bool> compares(const Filter& filter, Value& current) {
    using enum Filter::Kind;
    TRY(const Value* const one, value_of(filter.operands[0], current));
    TRY(const Value* const other, value_of(filter.operands[1], current));
    if (one == nullptr || other == nullptr) return filter.kind == unequal;
    TRY(const bool is_same, are_equal(*one, *other, budget_));
    const std::partial_ordering order = is_same ? std::partial_ordering::equivalent : order_of(*one, *other);
    if (filter.kind == less) return std::is_lt(order);
    if (filter.kind == at_most) return std::is_lteq(order);
    if (filter.kind == greater) return std::is_gt(order);
    if (filter.kind == at_least) return std::is_gteq(order);
    return std::is_eq(order) == (filter.kind == equal);
  }

  Value& root_;
  Budget& budget_;
};

}  // namespace

Result<Matches> match(std::span<const Step> steps, Value& root, Budget& budget) {
  return Matcher(root, budget).follow(steps, root);
}

}  // namespace asterism::keys::documents
