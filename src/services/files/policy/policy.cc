#include "services/files/policy/policy.h"

#include <algorithm>
#include <boost/json.hpp>
#include <ranges>

#include "engine/base/ascii.h"
#include "engine/base/json_parser.h"
#include "services/files/policy/pattern.h"

namespace asterism::policy {

namespace json = boost::json;

namespace {

constexpr Wildcards both_wildcards{.any = '*', .one = '?'};
constexpr std::string_view version_with_variables = "2012-10-17";

bool names_an_action(std::string_view pattern) {
  return std::ranges::any_of(all_actions(),
                             [&](const Action& each) { return matches_pattern(pattern, each.name, both_wildcards); });
}

/// The bucket for which a policy of form 2 or 3 was written.
std::string_view bucket_in(BytesView stored) { return stored.substr(1, stored.find('\0') - 1); }

size_t count_members(const json::value& value) {
  size_t count = 0;
  if (value.is_array())
    for (const json::value& each : value.get_array()) count += count_members(each);
  if (value.is_object())
    for (const auto& member : value.get_object()) count += 1 + count_members(member.value());
  return count;
}

Status check_document(BytesView document, const json::value& parsed) {
  constexpr std::string_view known[] = {"Version", "Id", "ID", "Statement"};  // MinIO returns "Id" as "ID"
  for (const auto& member : parsed.get_object())
    if (const std::string_view name = member.key(); std::ranges::count(known, name) == 0)
      return fail(ErrorCode::invalid_argument, "Unknown field {}", name);
  if (count_written_keys(document) != count_members(parsed))
    return fail(ErrorCode::invalid_argument, "An object in the policy has two members of the same name");
  const json::value* version = parsed.get_object().if_contains("Version");
  if (version != nullptr && *version == json::string_view(version_with_variables)) return {};
  if (version != nullptr && *version != "2008-10-17" && *version != "")
    return fail(ErrorCode::invalid_argument, "The policy must contain a valid version string");
  if (folded(document).contains("${aws:"))
    return fail(ErrorCode::invalid_argument, "A policy with variables needs the Version {}", version_with_variables);
  return {};
}

/// Which resources of the bucket a statement, or one of its patterns, can match.
struct Reach {
  bool bucket = false, some_objects = false, all_objects = false;

  /// The part of the pattern before its first slash matches the bucket's name.
  static Reach of(std::string_view pattern) {
    const size_t slash = pattern.find('/');
    if (slash == pattern.npos)
      return {.bucket = true, .some_objects = pattern.contains('*'), .all_objects = pattern.ends_with('*')};
    const std::string_view key = pattern.substr(slash + 1);
    return {.some_objects = !key.empty() || pattern.contains('*'), .all_objects = key == "*"};
  }
  void add(Reach other) {
    bucket |= other.bucket;
    some_objects |= other.some_objects;
    all_objects |= other.all_objects;
  }
  Reach inverted() const { return {.bucket = !bucket, .some_objects = !all_objects, .all_objects = !some_objects}; }
  bool includes(const Action& action) const {
    return action.resource == Action::Resource::bucket ? bucket
                                                       : action.resource == Action::Resource::object && some_objects;
  }
};

/// A policy has one value, or an array of them.
std::span<const json::value> one_or_many(const json::value& value) {
  return value.is_array() ? std::span(value.get_array().data(), value.get_array().size()) : std::span(&value, 1);
}

Result<std::vector<std::string>> texts_of(const json::value& value, std::string_view what) {
  std::vector<std::string> texts;
  for (const json::value& each : one_or_many(value)) {
    if (each.is_structured() || each.is_null()) return fail(ErrorCode::invalid_argument, "{} has no plain value", what);
    texts.push_back(each.is_string() ? std::string(each.get_string()) : json::serialize(each));
  }
  if (texts.empty()) return fail(ErrorCode::invalid_argument, "Missing required field {}", what);
  return texts;
}

std::unexpected<Error> invalid_principal(std::string_view principal, std::string_view why) {
  return fail(ErrorCode::invalid_argument, "Invalid principal in policy: {:?} {}", principal, why);
}

constexpr std::string_view is_no_role = R"(is no user or role. The cluster has no accounts: name a role, or "*")";

/// A role's name, or what follows "arn:aws:iam::ACCOUNT:user/" or ":role/". The account is ignored.
Result<std::string> role_of(const std::string& principal) {
  if (!principal.empty() && !principal.starts_with("arn:")) return principal;
  for (const std::string_view kind : {":user/", ":role/"})
    if (const size_t at = principal.find(kind); at != principal.npos && !principal.contains('*'))
      return principal.substr(at + kind.size());
  return invalid_principal(principal, is_no_role);
}

}  // namespace

class Policy::Parser {
 public:
  enum class Kind : uint8_t { first_form, second_form, third_form, of_user };

  /// `role_exists`: only for a new policy, which gets more checks than a stored one, since that must always load.
  Parser(std::string_view bucket, Kind kind, const RoleExists* role_exists = nullptr)
      : kind_(kind), role_exists_(role_exists) {
    policy_.bucket_ = bucket;
    policy_.is_in_second_form_ = kind == Kind::second_form || kind == Kind::of_user;
  }

  Result<Policy> parse(BytesView document) {
    json::error_code error;
    const json::value parsed = json::parse(document, error);
    if (error || !parsed.is_object())
      return fail(ErrorCode::invalid_argument, "Policies must be valid JSON and the first byte must be '{{'");
    if (is_new()) TRY_STATUS(check_document(document, parsed));
    const json::value* version = parsed.get_object().if_contains("Version");
    has_variables_ =
        kind_ != Kind::first_form && version != nullptr && *version == json::string_view(version_with_variables);
    const json::value* statements = parsed.get_object().if_contains("Statement");
    if (statements == nullptr || one_or_many(*statements).empty())
      return fail(ErrorCode::invalid_argument, "Missing required field Statement");
    for (const json::value& statement : one_or_many(*statements)) TRY_STATUS(add_statement(statement));
    return std::move(policy_);
  }

 private:
  bool is_new() const { return role_exists_ != nullptr; }

  /// The member of that name, or the one with "Not" before it.
  template <class T>
  Result<const json::value*> find_either(const json::object& statement, const std::string& name, List<T>& list) {
    const json::value *plain = statement.if_contains(name), *negated = statement.if_contains("Not" + name);
    if ((plain == nullptr) == (negated == nullptr))
      return fail(ErrorCode::invalid_argument, "A statement has either {0} or Not{0}", name);
    list.is_negated = negated != nullptr;
    return list.is_negated ? negated : plain;
  }

  Status add_statement(const json::value& value) {
    constexpr std::string_view known[] = {"Sid",       "Effect",   "Principal",   "NotPrincipal", "Action",
                                          "NotAction", "Resource", "NotResource", "Condition"};
    if (!value.is_object()) return fail(ErrorCode::invalid_argument, "A statement is an object");
    const json::object& members = value.get_object();
    for (const auto& member : members)
      if (const std::string_view name = member.key(); std::ranges::count(known, name) == 0)
        return fail(ErrorCode::invalid_argument, "Unknown field {}", name);
    Statement statement;
    const json::value* effect = members.if_contains("Effect");
    if (effect == nullptr || (*effect != "Allow" && *effect != "Deny"))
      return fail(ErrorCode::invalid_argument, "Effect is Allow or Deny");
    statement.effect = *effect == "Allow" ? Effect::allow : Effect::deny;
    TRY_STATUS(read_principals(members, statement));
    TRY_STATUS(read_actions(members, statement));
    TRY(const Reach reach, read_resources(members, statement));
    if (const json::value* conditions = members.if_contains("Condition"))
      TRY_STATUS(read_conditions(*conditions, statement));
    if (is_new()) {
      TRY_STATUS(check_takes_effect(statement, reach));
      compare_with_second_form(statement);
    }
    policy_.statements_.push_back(std::move(statement));
    return {};
  }

  Status read_principals(const json::object& members, Statement& statement) {
    if (kind_ == Kind::of_user) {
      if (members.contains("Principal") || members.contains("NotPrincipal"))
        return fail(ErrorCode::invalid_argument, "A user's policy has no Principal");
      statement.principals.items = {"*"};
      return {};
    }
    TRY(const json::value* named, find_either(members, "Principal", statement.principals));
    if (statement.principals.is_negated && statement.effect == Effect::allow)
      return fail(ErrorCode::invalid_argument, "NotPrincipal is for Deny only");
    if (named->is_object()) {
      if (named->get_object().size() != 1 || !named->get_object().contains("AWS"))
        return fail(ErrorCode::unsupported, "A principal other than AWS in a policy");
      named = &named->get_object().at("AWS");
    }
    TRY(const std::vector<std::string> principals, texts_of(*named, "Principal"));
    for (const std::string& principal : principals) {
      TRY(std::string role, role_of(principal));
      if (role != principal && role.contains('/') && kind_ == Kind::third_form) {
        role.erase(0, role.rfind('/') + 1);
        policy_.lost_in_second_form_ = "the principal " + principal;
      }
      if (is_new()) TRY_STATUS(check_principal(principal, role, statement));
      statement.principals.items.push_back(std::move(role));
    }
    return {};
  }

  Status check_principal(std::string_view principal, std::string_view role, const Statement& statement) const {
    if (role == "*") return statement.principals.is_negated ? invalid_principal(role, "exempts everybody") : Status();
    if (role.contains('*')) return invalid_principal(principal, "has a wildcard");
    if (role.empty() || !(*role_exists_)(role, statement.effect)) return invalid_principal(principal, is_no_role);
    return {};
  }

  Status read_actions(const json::object& members, Statement& statement) {
    constexpr std::string_view service = "s3:";
    TRY(const json::value* named, find_either(members, "Action", statement.actions));
    TRY(const std::vector<std::string> actions, texts_of(*named, "Action"));
    for (const std::string& action : actions) {
      std::string pattern = folded(action);
      if (pattern != "*" && (!pattern.starts_with(service) || !names_an_action(pattern.erase(0, service.size()))))
        return fail(ErrorCode::invalid_argument, "Policy has invalid action: {}", action);
      const bool reads_object = pattern == "getobject" || pattern == "getobjectversion";
      // The first form did not tell the two apart.
      if (kind_ == Kind::first_form && reads_object) pattern = "getobject";
      statement.actions.items.push_back(std::move(pattern));
    }
    return {};
  }

  Result<Reach> read_resources(const json::object& members, Statement& statement) {
    constexpr std::string_view arn = "arn:aws:s3:::";
    TRY(const json::value* named, find_either(members, "Resource", statement.resources));
    TRY(const std::vector<std::string> resources, texts_of(*named, "Resource"));
    Reach reach;
    std::string_view unmatched;  // a resource that matches nothing
    for (std::string_view resource : resources) {
      const bool has_arn = resource.starts_with(arn);
      if (has_arn) resource.remove_prefix(arn.size());
      const std::string_view bucket = resource.substr(0, resource.find('/'));
      const bool may_name_it = kind_ == Kind::of_user || matches_pattern(bucket, policy_.bucket_, both_wildcards);
      if ((!has_arn && resource != "*") || !may_name_it)
        return fail(ErrorCode::invalid_argument, "Policy has invalid resource");
      TRY(Text text, Text::parse(resource, true, has_variables_));
      statement.resources.items.push_back(std::move(text));
      const Reach own = Reach::of(resource);
      if (!own.bucket && !own.some_objects) unmatched = resource;
      reach.add(own);
    }
    // The author of "b/" means the objects of the bucket. That is harmless if another resource matches them all.
    if (is_new() && statement.effect == Effect::deny && !unmatched.empty() && !reach.all_objects)
      return fail(ErrorCode::invalid_argument, "Policy has invalid resource: {0} matches nothing, unlike {0}*",
                  unmatched);
    return statement.resources.is_negated ? reach.inverted() : reach;
  }

  Status read_conditions(const json::value& conditions, Statement& statement) const {
    const auto malformed = fail(ErrorCode::invalid_argument, "Condition is an object of objects");
    if (!conditions.is_object()) return malformed;
    for (const auto& operation : conditions.get_object()) {
      if (!operation.value().is_object()) return malformed;
      for (const auto& test : operation.value().get_object()) {
        TRY(const std::vector<std::string> values, texts_of(test.value(), test.key()));
        TRY(Condition condition, Condition::parse(operation.key(), test.key(), values, has_variables_));
        if (is_new()) TRY_STATUS(condition.check_types());
        statement.conditions.push_back(std::move(condition));
      }
    }
    return {};
  }

  /// As at AWS, the resources and each condition key must apply to some action of the statement. A Deny must also be
  /// able to hold for each action that it lists, since its author relies on that.
  static Status check_takes_effect(const Statement& statement, Reach reach) {
    std::vector<Action> actions;
    for (const Action& action : all_actions())
      if (statement.covers_action(action.name) && reach.includes(action)) actions.push_back(action);
    if (actions.empty())
      return fail(ErrorCode::invalid_argument, "Action does not apply to any resource(s) in statement");
    for (const Condition& condition : statement.conditions) {
      const auto has_key = [&](const Action& action) { return condition.definition().exists_for(action.name); };
      if (std::ranges::none_of(actions, has_key)) return lacks_key("any of its actions", condition);
    }
    if (statement.effect != Effect::deny || statement.actions.is_negated) return {};
    for (const std::string& pattern : statement.actions.items) {
      std::vector<Action> listed = actions;
      std::erase_if(listed, [&](const Action& each) { return !matches_pattern(pattern, each.name, both_wildcards); });
      if (listed.empty())
        return fail(ErrorCode::invalid_argument, "Action does not apply to any resource(s) in statement: s3:{}",
                    pattern);
      for (const Condition& condition : statement.conditions) {
        if (condition.holds(Values(std::in_place), "") == true) continue;
        std::erase_if(listed, [&](const Action& each) { return !condition.definition().exists_for(each.name); });
        if (listed.empty()) return lacks_key("s3:" + pattern, condition);
      }
    }
    return {};
  }

  static std::unexpected<Error> lacks_key(std::string_view action, const Condition& condition) {
    return fail(ErrorCode::invalid_argument,
                "Conditions do not apply to combination of actions and resources in statement: {} is no key of {}",
                condition.key(), action);
  }

  void compare_with_second_form(const Statement& statement) {
    if (statement.effect == Effect::deny && !statement.actions.is_negated)
      for (const std::string read : {"getobject", "getobjectversion"})
        if (statement.covers_action(read + "attributes") && !statement.covers_action(read))
          policy_.lost_in_second_form_ = "the Deny of s3:GetObjectAttributes";
    const Values absent(std::in_place), anonymous({std::string(anonymous_user_id)});
    for (const Condition& condition : statement.conditions) {
      const bool gains_anonymous = condition.key() == "aws:userid" && condition.holds(anonymous, "") == true &&
                                   condition.holds(absent, "") == false;
      // Nodes of feature level 19 do not know the key s3:ObjectCreationOperation.
      if (gains_anonymous || condition.definition().source == ConditionKey::Source::creation)
        policy_.lost_in_second_form_ = "the condition on " + condition.key();
    }
  }

  const Kind kind_;
  const RoleExists* const role_exists_;
  bool has_variables_ = false;
  Policy policy_;
};

Result<Policy> Policy::parse(BytesView document, std::string_view bucket, const RoleExists& role_exists) {
  return Parser(bucket, Parser::Kind::third_form, &role_exists).parse(document);
}

Result<Policy> Policy::parse_of_user(BytesView document, std::string_view bucket) {
  return Parser(bucket, Parser::Kind::of_user).parse(document);
}

Bytes Policy::stored_form(BytesView document, std::string_view bucket, int form) {
  return (Bytes(1, static_cast<char>(form)).append(bucket) + '\0').append(document);
}

int Policy::form_of(BytesView stored) { return stored.starts_with('\3') ? 3 : stored.starts_with('\2') ? 2 : 1; }

BytesView Policy::document_of(BytesView stored) {
  return form_of(stored) == 1 ? stored : stored.substr(stored.find('\0') + 1);
}

std::optional<std::string> Policy::find_flaw(BytesView stored, const RoleExists& role_exists) {
  if (form_of(stored) != 2) return std::nullopt;
  const Result<Policy> renewed = parse(document_of(stored), bucket_in(stored), role_exists);
  if (!renewed) return renewed.error().message;
  if (renewed->fits_second_form()) return std::nullopt;
  return fmt::format("{} does not take effect yet", renewed->lost_in_second_form_);
}

Result<Policy> Policy::load(BytesView stored, std::string_view bucket) {
  if (stored.empty()) return Policy();
  // Under another name its resources are invalid.
  if (form_of(stored) == 1) return Parser(bucket, Parser::Kind::first_form).parse(stored).value_or(Policy());
  const Parser::Kind kind = form_of(stored) == 2 ? Parser::Kind::second_form : Parser::Kind::third_form;
  TRY(Policy policy, Parser(bucket_in(stored), kind).parse(document_of(stored)));
  if (policy.bucket_ != bucket)
    std::erase_if(policy.statements_, [](const Statement& each) { return each.effect == Effect::allow; });
  return policy;
}

bool Policy::Statement::covers_action(std::string_view action) const {
  const auto is_action = [&](const std::string& pattern) { return matches_pattern(pattern, action, both_wildcards); };
  return std::ranges::any_of(actions.items, is_action) != actions.is_negated;
}

bool Policy::holds(const Condition& condition, Effect effect, const Request& request, std::string_view action) const {
  const auto holds_for = [&](const Values& values) {
    return condition.holds(values, request.user).value_or((effect == Effect::deny) != request.is_harmless);
  };
  const std::string& key = condition.key();
  if (is_in_second_form_) {
    const bool held = holds_for(request.facts(key == "aws:userid" ? "aws:username" : key));
    if (effect == Effect::deny || !held) return held;
  }
  return holds_for(condition.definition().exists_for(action) ? request.facts(key) : Values(std::in_place));
}

bool Policy::applies(const Statement& statement, const Request& request, std::string_view action,
                     std::string_view resource) const {
  if (is_in_second_form_ && statement.effect == Effect::deny && action.ends_with("attributes")) return false;
  const auto covers = [](const auto& list, const auto& fits) {
    return std::ranges::any_of(list.items, fits) != list.is_negated;
  };
  const auto is_user = [&](const std::string& role) {
    return role == "*" || (!request.user.empty() && role == request.user) ||
           std::ranges::count(request.roles, role) > 0;
  };
  const auto is_resource = [&](const Text& pattern) { return pattern.matches(resource, request.user); };
  const auto is_met = [&](const Condition& condition) { return holds(condition, statement.effect, request, action); };
  return covers(statement.principals, is_user) && statement.covers_action(action) &&
         covers(statement.resources, is_resource) && std::ranges::all_of(statement.conditions, is_met);
}

Effect Policy::decide(const Request& request) const {
  if (statements_.empty()) return Effect::none;
  const std::string action = folded(request.action);
  const std::string resource = request.key.empty() ? bucket_ : fmt::format("{}/{}", bucket_, request.key);
  Effect effect = Effect::none;
  for (const Statement& statement : statements_)
    if (statement.effect > effect && applies(statement, request, action, resource)) effect = statement.effect;
  return effect;
}

bool Policy::has_deny() const { return std::ranges::count(statements_, Effect::deny, &Statement::effect) > 0; }

bool Policy::needs_existing_tags() const {
  const auto is_of_tag = [](const Condition& condition) { return condition.key().starts_with(existing_tag_prefix); };
  return std::ranges::any_of(statements_,
                             [&](const Statement& each) { return std::ranges::any_of(each.conditions, is_of_tag); });
}

bool Policy::is_public() const {
  return std::ranges::any_of(statements_, [](const Statement& each) {
    return each.effect == Effect::allow && std::ranges::count(each.principals.items, "*") > 0 &&
           std::ranges::none_of(each.conditions, &Condition::limits_requesters);
  });
}

}  // namespace asterism::policy
