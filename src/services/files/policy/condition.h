// One test of a policy's element Condition, and the texts with wildcards and variables that it compares. Pure.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "engine/base/result.h"
#include "services/files/policy/vocabulary.h"

namespace asterism::policy {

/// The values that a request has for a condition key: empty if it lacks the key, nullopt if they cannot be known.
using Values = std::optional<std::vector<std::string>>;
/// Looks up a request's values. The key is in lower case, except for a tag's name after the slash.
using Facts = std::function<Values(std::string_view key)>;

/// A text of a policy. What a variable stands for is never a wildcard.
class Text {
 public:
  /// Errors: unsupported for a variable other than the user's name and the three escapes.
  static Result<Text> parse(std::string_view text, bool has_wildcards, bool has_variables);
  /// Whether `text` matches. False if the pattern has the variable for the user's name and `user` is empty.
  bool matches(std::string_view text, std::string_view user) const;
  /// Whether the text has neither a wildcard nor a variable.
  bool is_fixed() const;
  bool contains(std::string_view part) const { return pattern_.contains(part); }

 private:
  std::string pattern_;
};

class Condition {
 public:
  /// A longer value counts as unknown, which bounds the work of patterns.
  static constexpr size_t value_bytes_max = 2048;

  /// Errors: invalid_argument; unsupported for a global key of AWS that is absent here.
  static Result<Condition> parse(std::string_view name, std::string_view key, const std::vector<std::string>& values,
                                 bool has_variables);

  const std::string& key() const { return key_; }
  const ConditionKey& definition() const { return *definition_; }
  /// Whether the condition holds for `values`, the request's values for key(). Returns none if they cannot be known.
  std::optional<bool> holds(const Values& values, std::string_view user) const;
  /// Errors: invalid_argument if the operator or a value can never fit a value of the key.
  Status check_types() const;
  /// Whether only fixed users or narrow networks meet the condition. AWS defines such a statement as not public.
  bool limits_requesters() const;

 private:
  enum class Type : uint8_t { text, pattern, folded_text, flag, number, date, address, absence };
  enum class Set : uint8_t { single, any, all };
  /// The results of a comparison that satisfy the condition.
  struct Order {
    bool less = false, equal = true, greater = false;
  };
  struct Network {
    std::string address;
    size_t bits = 0;
  };

  Status set_operator(std::string_view name);
  Status add_value(const std::string& value, bool has_variables);
  std::optional<double> number_of(std::string_view value) const;
  /// Whether `value` fits any of the policy's values.
  bool fits(std::string_view value, std::string_view user) const;

  std::string key_;
  const ConditionKey* definition_ = nullptr;  // never null after parse()
  Type type_ = Type::text;
  Set set_ = Set::single;
  Order order_;
  bool is_negated_ = false, holds_if_absent_ = false;
  std::vector<Text> texts_;
  std::vector<double> numbers_;
  std::vector<Network> networks_;
};

}  // namespace asterism::policy
