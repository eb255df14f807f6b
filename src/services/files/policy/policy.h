// The policy of a bucket, in the language of AWS: parsed, stored, and asked about requests. Pure.
//
// Stored form 3 is the byte 3, the bucket's name, NUL and the document.
//
// The earlier forms keep their meaning, so that an upgrade neither opens nor refuses more:
// - Form 2, of feature level 19, begins with the byte 2. A path in a principal's ARN is part of the role's name there,
//   and no Deny concerns s3:GetObjectAttributes. A condition sees its key for any action whose operation uses a value
//   for it, and an unsigned request has no aws:userid. An Allow must hold in that reading and in today's.
// - Form 1 is the document alone. It only lets everybody read, and "${" is no variable there.
#pragma once

#include <span>

#include "engine/base/bytes.h"
#include "services/files/policy/condition.h"

namespace asterism::policy {

enum class Effect : uint8_t { none, allow, deny };

struct Request {
  std::string_view user{};               // empty: the request is not signed
  std::span<const std::string> roles{};  // the roles of which the user is a member
  std::string_view action{};             // without "s3:"
  std::string_view key{};                // empty: the request is about the bucket
  Facts facts{};                         // the values that the operation uses
  /// Values that cannot be known count in the requester's favour. Only for an operation that can change nothing.
  bool is_harmless = false;
};

class Policy {
 public:
  /// Whether the cluster has a user or a role of that name, which a statement with that effect names.
  using RoleExists = std::function<bool(std::string_view name, Effect effect)>;

  /// Parses a new policy, and refuses one with a statement that cannot take effect.
  /// Errors: invalid_argument; unsupported, whose message is the subject of "… is not implemented".
  static Result<Policy> parse(BytesView document, std::string_view bucket, const RoleExists& role_exists);
  /// Parses a policy that is attached to a user, as it applies to one bucket. Such a policy has no principals, and may
  /// name any bucket. It is stored without a form, so it is read as form 2.
  static Result<Policy> parse_of_user(BytesView document, std::string_view bucket);
  /// Loads a stored policy. `bucket`: the name under which the bucket is reached now. Under another name than it was
  /// written for, a policy allows nothing, and still denies all that it denied.
  static Result<Policy> load(BytesView stored, std::string_view bucket);
  /// `form` is 2 or 3.
  static Bytes stored_form(BytesView document, std::string_view bucket, int form = 3);
  static int form_of(BytesView stored);
  static BytesView document_of(BytesView stored);
  /// Returns why a policy that is stored in form 2 does not do all that it says, or none if it does.
  static std::optional<std::string> find_flaw(BytesView stored, const RoleExists& role_exists);

  /// A condition whose values cannot be known holds for Deny, and not for Allow.
  Effect decide(const Request& request) const;
  bool has_deny() const;
  bool needs_existing_tags() const;
  /// Whether the policy is public by AWS's definition: it allows something to "*" without fixing the user or network.
  bool is_public() const;
  /// Whether the whole policy takes effect in stored form 2.
  bool fits_second_form() const { return lost_in_second_form_.empty(); }

 private:
  template <class T>
  struct List {
    std::vector<T> items{};
    bool is_negated = false;
  };
  struct Statement {
    Effect effect = Effect::none;
    List<std::string> principals{};  // names of roles, or "*"
    List<std::string> actions{};     // patterns in lower case, without "s3:"
    List<Text> resources{};          // without "arn:aws:s3:::"
    std::vector<Condition> conditions{};

    bool covers_action(std::string_view action) const;
  };
  class Parser;

  bool applies(const Statement& statement, const Request& request, std::string_view action,
               std::string_view resource) const;
  bool holds(const Condition& condition, Effect effect, const Request& request, std::string_view action) const;

  std::string bucket_;
  std::vector<Statement> statements_;
  bool is_in_second_form_ = false;
  std::string lost_in_second_form_;  // names a part of a new policy that would have no effect in form 2
};

}  // namespace asterism::policy
