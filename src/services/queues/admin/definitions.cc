#include "services/queues/admin/definitions.h"

#include <boost/json.hpp>
#include <ranges>

#include "engine/runtime/io.h"
#include "engine/runtime/slices.h"
#include "front/access/imported_password.h"
#include "front/service/secret_random.h"
#include "services/queues/admin/imported_users.h"
#include "services/queues/store/named_policies.h"
#include "services/queues/store/policy.h"

namespace asterism::queues {

namespace {

constexpr BytesView delivery_limit_policy = "rabbitmq-delivery-limit";
constexpr int64_t rabbitmq_delivery_limit = 20;

struct TopologyStep {
  proto::TopologyChange change, undo;
};

struct QueueStep {
  Bytes vhost;
  QueueDeclaration declaration;
};

/// What an import changes, in this order. The policies come last, because the messages that they drop cannot be brought
/// back.
struct ImportPlan {
  std::vector<TopologyStep> before_queues{};  // virtual hosts, exchanges and the patterns of roles
  std::vector<QueueStep> queues{};
  std::vector<TopologyStep> bindings{};
  std::map<Bytes, ImportedUser> users{};
  std::vector<TopologyStep> policies{};
};

/// Tries each item of a file on a copy of the topology, and changes nothing.
class ImportPlanner {
 public:
  ImportPlanner(Admin& admin, ImportOptions options)
      : admin_(admin), broker_(admin.broker()), options_(std::move(options)) {}

  Task<Status> read(const json::object& file) {
    CO_TRY_STATUS(co_await admin_.refresh(""));
    CO_TRY(auto existing, co_await broker_.groups.list(""));
    for (proto::QueueInfo& each : existing) add_known_queue(std::move(*each.mutable_definition()), each.is_down());
    CO_TRY_STATUS(trial_.restore(admin_.topology().snapshot()));
    if (!options_.vhost.empty()) CO_TRY_STATUS(choose_source_vhost(file));
    co_await read_list(file, "vhosts", &ImportPlanner::add_vhost);
    if (!options_.vhost.empty() && report.problems.empty()) CO_TRY_STATUS(trial_.vhost(options_.vhost));
    co_await read_list(file, "exchanges", &ImportPlanner::add_exchange);
    co_await read_list(file, "queues", &ImportPlanner::add_queue);
    co_await read_list(file, "bindings", &ImportPlanner::add_binding);
    co_await read_list(file, "policies", &ImportPlanner::add_policy);
    co_await read_list(file, "parameters", &ImportPlanner::refuse_parameter);
    co_await read_list(file, "users", &ImportPlanner::add_user);
    co_await read_list(file, "permissions", &ImportPlanner::add_permissions);
    co_await read_list(file, "topic_permissions", &ImportPlanner::refuse_topic_permissions);
    if (options_.sets_delivery_limit)
      for (const Bytes& vhost : hosts_with_queues_) note_problem("the delivery limit", add_delivery_limit(vhost));
    // A queue must not follow a policy for a moment that a later one would replace.
    std::ranges::sort(plan.policies, std::greater(), [](const TopologyStep& each) {
      return std::pair(!each.change.set_policy().is_fallback(), each.change.set_policy().priority());
    });
    co_return Status();
  }

  ImportPlan plan;
  ImportReport report;

 private:
  struct KnownQueue {
    proto::Definition definition;
    bool is_down = false;
  };

  static Bytes name_in(const json::object& item) { return JsonMembers(item).text("name"); }

  /// Empty if the item of that list names no virtual host.
  static Bytes vhost_named_in(std::string_view list, const json::object& item) {
    return JsonMembers(item).text(list == "vhosts" ? "name" : "vhost");
  }

  Status choose_source_vhost(const json::object& file) {
    std::set<Bytes> named;
    for (const std::string_view list : {"vhosts", "exchanges", "queues", "bindings", "policies", "parameters"})
      for (const json::object* item : JsonMembers(file).list(list)) named.insert(vhost_named_in(list, *item));
    named.erase("");
    source_vhost_ = options_.vhost;
    if (named.empty() || named.contains(options_.vhost)) return {};
    if (named.size() > 1 || !options_.may_rename_vhost)
      return fail(ErrorCode::invalid_argument, "the file describes other virtual hosts than '{}', such as '{:.255}'",
                  options_.vhost, *named.begin());
    source_vhost_ = *named.begin();
    return {};
  }

  bool is_of_other_vhost(std::string_view list, const json::object& item) const {
    if (options_.vhost.empty()) return false;
    const Bytes named = vhost_named_in(list, item);
    return !named.empty() && named != source_vhost_;
  }

  Task<void> read_list(const json::object& file, std::string_view list,
                       Status (ImportPlanner::*add)(const json::object&)) {
    JsonMembers members(file);
    const std::vector<const json::object*> items = members.list(list);
    note_problem("the file", members.status);
    Slicer slicer;
    for (size_t i = 0; i < items.size(); ++i) {
      co_await slicer.after_call();
      if (is_of_other_vhost(list, *items[i])) continue;
      JsonMembers item(*items[i]);
      vhost_ = options_.vhost.empty() ? item.text("vhost", Topology::default_vhost) : options_.vhost;
      const Bytes name = item.text("name");
      const Status added = item.status ? (this->*add)(*items[i]) : item.status;
      if (!added)
        note_problem(fmt::format("{}[{}]{}", list, i, name.empty() ? "" : fmt::format(" '{:.255}'", name)), added);
    }
  }

  void note_problem(std::string_view item, const Status& status) {
    if (status || report.problems.size() > ImportReport::lines_max) return;
    const bool is_last = report.problems.size() == ImportReport::lines_max;
    report.problems.push_back(
        {status.error().code, is_last ? "and more" : fmt::format("{}: {:.1000}", item, status.error().message)});
  }

  Status note(std::string text) {
    if (report.notes.size() <= ImportReport::lines_max)
      report.notes.push_back(report.notes.size() == ImportReport::lines_max ? "and more" : std::move(text));
    return {};
  }

  void add_known_queue(proto::Definition definition, bool is_down) {
    ++queues_by_group_[broker_.groups.group_of(definition.queue())];
    const Bytes name = key::name(definition.queue());
    queues_[name] = {.definition = std::move(definition), .is_down = is_down};
  }

  /// A step that changes nothing is left out.
  Status add_step(TopologyStep step, std::vector<TopologyStep>& steps) {
    step.change.set_vhost(vhost_);
    step.undo.set_vhost(vhost_);
    TRY(const bool is_needed, trial_.needs(step.change));
    if (!is_needed) return {};
    TRY_STATUS(trial_.apply(0, step.change.SerializeAsString()));
    steps.push_back(std::move(step));
    return {};
  }

  Status add_vhost(const json::object& item) {
    if (options_.vhost.empty()) vhost_ = name_in(item);
    if (!trial_.vhost(vhost_)) {
      TRY_STATUS(admin_.check_new_vhost(vhost_));
      TopologyStep step;
      step.change.set_add_vhost(true);
      step.undo.set_delete_vhost(true);
      TRY_STATUS(add_step(std::move(step), plan.before_queues));
    }
    TRY_STATUS(set_default_queue_type(item));
    return set_protection(item);
  }

  Status set_protection(const json::object& item) {
    TRY(const std::optional<bool> protects, protection_in(item));
    TRY(const VirtualHost* host, trial_.vhost(vhost_));
    if (!protects || *protects == host->is_protected) return {};
    TRY_STATUS(admin_.check_protection());
    TopologyStep step;
    step.change.set_set_protected(*protects);
    step.undo.set_set_protected(host->is_protected);
    return add_step(std::move(step), plan.before_queues);
  }

  Status set_default_queue_type(const json::object& item) {
    TRY(const std::optional<Bytes> type, default_queue_type_in(item));
    TRY(const VirtualHost* host, trial_.vhost(vhost_));
    if (!type || *type == host->default_queue_type) return {};
    TRY_STATUS(admin_.check_new_vhost(vhost_));
    TopologyStep step;
    step.change.set_set_default_queue_type(*type);
    step.undo.set_set_default_queue_type(host->default_queue_type);
    return add_step(std::move(step), plan.before_queues);
  }

  Status add_exchange(const json::object& item) {
    const Bytes name = name_in(item);
    if (name.empty() || name.starts_with("amq.")) return {};
    TopologyStep step;
    TRY(*step.change.mutable_declare(), exchange_from_json(name, item));
    TRY_STATUS(admin_.session_in(vhost_).check_exchange(step.change.declare()));
    step.undo.mutable_delete_exchange()->set_name(name);
    return add_step(std::move(step), plan.before_queues);
  }

  Status add_queue(const json::object& item) {
    TRY_STATUS(trial_.vhost(vhost_));
    TRY(QueueDeclaration declaration, queue_from_json(name_in(item), item));
    TRY(proto::Definition wanted, admin_.session_in(vhost_).prepare_queue(declaration));
    hosts_with_queues_.insert(vhost_);
    if (const auto known = queues_.find(key::name(wanted.queue())); known != queues_.end()) {
      if (known->second.is_down) return fail(ErrorCode::unavailable, "the queue is local to a node that is down");
      if (known->second.definition.owner() != 0) return is_locked(wanted.queue());
      return check_equivalent(wanted, known->second.definition);
    }
    if (queues_by_group_[broker_.groups.group_of(wanted.queue())] >= group_queues_max)
      return fail(ErrorCode::too_large, "the cluster would have more than about {} queues",
                  group_queues_max * group_count);
    if (type_named_in(wanted.arguments()) == "local") wanted.mutable_queue()->set_id(first_local_id);
    add_known_queue(std::move(wanted), false);
    plan.queues.push_back({.vhost = vhost_, .declaration = std::move(declaration)});
    return {};
  }

  Status add_binding(const json::object& item) {
    JsonMembers members(item);
    TopologyStep step;
    proto::Binding& binding = *step.change.mutable_bind();
    binding.set_source(members.text("source"));
    binding.set_destination(members.text("destination"));
    binding.set_to_exchange(members.text("destination_type") == "exchange");
    binding.set_key(members.text("routing_key"));
    binding.set_arguments(members.table("arguments"));
    TRY_STATUS(members.status);
    if (binding.source().empty()) return {};  // the default exchange has it anyway
    TRY_STATUS(admin_.session_in(vhost_).prepare_binding(binding));
    if (!binding.to_exchange()) {
      const auto known = queues_.find(key::name(queue_name(vhost_, binding.destination())));
      if (known == queues_.end()) return no_such("queue", binding.destination(), vhost_);
      // A new queue has no id yet, and a binding to an earlier queue of its name must not pass for this one.
      const uint64_t id = known->second.definition.queue().id();
      binding.set_queue_id(id != 0 ? id : UINT64_MAX);
    }
    *step.undo.mutable_unbind() = binding;
    return add_step(std::move(step), plan.bindings);
  }

  Status add_policy(const json::object& item) {
    TRY(const proto::NamedPolicy policy, policy_in(name_in(item), item));
    return set_policy(policy);
  }

  Status set_policy(const proto::NamedPolicy& policy) {
    TRY(const VirtualHost* host, trial_.vhost(vhost_));
    TRY_STATUS(admin_.check_policy_maker(vhost_));
    TRY_STATUS(check_policy(policy));
    if (!policy_names_.emplace(vhost_, policy.name()).second)
      return fail(ErrorCode::invalid_argument, "the file has it twice");
    TopologyStep step;
    *step.change.mutable_set_policy() = policy;
    if (const auto before = host->policies.find(policy.name()); before != host->policies.end())
      *step.undo.mutable_set_policy() = before->second.stored;
    else
      step.undo.set_delete_policy(policy.name());
    return add_step(std::move(step), plan.policies);
  }

  Status add_delivery_limit(const Bytes& vhost) {
    vhost_ = vhost;
    TRY(const VirtualHost* host, trial_.vhost(vhost));
    if (host->policies.contains(delivery_limit_policy)) return {};  // an operator may have changed it
    proto::NamedPolicy policy;
    policy.set_name(Bytes(delivery_limit_policy));
    policy.set_apply_to("quorum_queues");
    policy.set_is_fallback(true);
    policy.set_definition(
        FieldTable{.entries = {{"delivery-limit", Field::of_integer(rabbitmq_delivery_limit)}}}.encode());
    TRY_STATUS(set_policy(policy));
    return note(
        fmt::format("vhost '{}' gets the policy {}: as in RabbitMQ 4, a message of a quorum queue goes to its "
                    "dead-letter exchange after {} returns",
                    vhost, delivery_limit_policy, rabbitmq_delivery_limit));
  }

  Status refuse_parameter(const json::object& item) {
    return fail(ErrorCode::unsupported, "'{}' is not supported: remove it", JsonMembers(item).text("component"));
  }

  /// Empty if the user is imported.
  std::string_view reason_to_leave_out(const Bytes& user) const {
    if (user == "guest") return "RabbitMQ admits it only from its own machine";
    if (broker_.context.logins == nullptr) return "the cluster has no logins, and takes any user";
    if (!admin_.is_superuser() || !options_.vhost.empty())
      return "only a superuser imports users, with all virtual hosts";
    if (broker_.context.access.role(user) != nullptr) return "a role has that name";
    return {};
  }

  Status add_user(const json::object& item) {
    const Bytes name = name_in(item);
    if (const std::string_view reason = reason_to_leave_out(name); !reason.empty())
      return note(fmt::format("user '{:.255}' is left out: {}", name, reason));
    TRY(ImportedUser user, ImportedUser::from(item));
    if (!user.has_password()) return note(fmt::format("user '{}' is left out: it has no password", name));
    if (broker_.context.access.roles().size() + plan.users.size() >= AccessState::roles_max)
      return fail(ErrorCode::too_large, "the cluster would have more than {} roles", AccessState::roles_max);
    if (!plan.users.emplace(name, std::move(user)).second)
      return fail(ErrorCode::invalid_argument, "the file has it twice");
    return {};
  }

  Status add_permissions(const json::object& item) {
    const auto user = plan.users.find(JsonMembers(item).text("user"));
    if (user == plan.users.end()) return {};  // it is left out
    TopologyStep step;
    TRY(*step.change.mutable_set_patterns(), user->second.permit(vhost_, item));
    step.undo.mutable_set_patterns()->set_role(user->first);
    return add_step(std::move(step), plan.before_queues);
  }

  /// Without them the user could do more than in RabbitMQ.
  Status refuse_topic_permissions(const json::object& item) {
    JsonMembers members(item);
    if (!plan.users.contains(members.text("user"))) return {};
    if (matches_all_names(members.text("write")) && matches_all_names(members.text("read"))) return {};
    return fail(ErrorCode::unsupported, "permissions on routing keys are not supported: remove them");
  }

  Admin& admin_;
  Broker& broker_;
  const ImportOptions options_;
  Topology trial_;
  Bytes source_vhost_;                  // what the file calls ImportOptions::vhost
  Bytes vhost_;                         // of the present item
  std::map<Bytes, KnownQueue> queues_;  // by key::name: those that exist, and those of the plan
  std::map<uint32_t, size_t> queues_by_group_;
  std::set<Bytes> hosts_with_queues_;               // in the file
  std::set<std::pair<Bytes, Bytes>> policy_names_;  // with their virtual hosts
};

/// Carries out a plan. A step's undo is noted before the step, which may take effect although it fails.
class ImportRun {
 public:
  /// Admin and plan must outlive it.
  ImportRun(Admin& admin, const ImportPlan& plan, Instant deadline)
      : admin_(admin), broker_(admin.broker()), plan_(plan), deadline_(deadline) {}

  Task<Status> apply() {
    for (const TopologyStep& step : plan_.before_queues) CO_TRY_STATUS(co_await change_topology(step));
    for (const QueueStep& step : plan_.queues) CO_TRY_STATUS(co_await declare(step));
    for (const TopologyStep& step : plan_.bindings) CO_TRY_STATUS(co_await change_topology(step));
    for (const auto& [name, user] : plan_.users) CO_TRY_STATUS(co_await create_role(user));
    for (const TopologyStep& step : plan_.policies) CO_TRY_STATUS(co_await change_topology(step));
    if (!plan_.policies.empty()) co_await broker_.policy_keeper.await_all();
    co_return Status();
  }

  /// It stops at the first error.
  Task<Status> undo() {
    for (const auto& step : std::views::reverse(undos_))
      if (const Status undone = co_await step(); !undone && undone.error().code != ErrorCode::not_found)
        co_return undone;
    co_return Status();
  }

  size_t steps() const { return undos_.size(); }

 private:
  Status check_time() const {
    if (broker_.context.executor.now() < deadline_) return {};
    return fail(ErrorCode::too_large, "the import takes too long: split the file");
  }

  Task<Status> change_topology(const TopologyStep& step) {
    if (!step.change.has_set_policy()) CO_TRY_STATUS(check_time());
    undos_.emplace_back([this, &step] { return broker_.exchanges.change(step.undo); });
    Session session = admin_.session_in(step.change.vhost());
    const Status changed =
        co_await (step.change.has_bind() ? session.bind(step.change.bind()) : session.change_topology(step.change));
    co_return keep_undo_unless_refused(changed);
  }

  Task<Status> declare(const QueueStep& step) {
    CO_TRY_STATUS(check_time());
    undos_.emplace_back([this, &step] { return delete_unused(step); });
    Session session = admin_.session_in(step.vhost);
    const Result<proto::QueueInfo> declared = co_await session.declare_queue(step.declaration);
    co_return keep_undo_unless_refused(declared ? Status() : fail(declared.error()));
  }

  /// A client may have begun to use the queue.
  Task<Status> delete_unused(const QueueStep& step) {
    Session session(broker_, {.vhost = step.vhost, .is_operator = true});
    CO_TRY_STATUS(co_await session.delete_queue(step.declaration.name, /*if_unused=*/true, /*if_empty=*/true));
    co_return Status();
  }

  Task<Result<PasswordVerifier>> verifier_of(const ImportedUser& user) {
    if (user.digest.empty()) co_return co_await broker_.context.logins->verifier(user.password);
    constexpr size_t secret_bytes = 32;
    const auto verifier = std::make_shared<PasswordVerifier>();
    auto compute = [verifier, user, secret = SecretRandom(broker_.context).bytes(secret_bytes)]() -> Status {
      TRY(*verifier, import_password(user.salt, user.digest, secret));
      return {};
    };
    CO_TRY_STATUS(co_await run_blocking(broker_.context.disk, std::move(compute)));
    co_return *verifier;
  }

  Task<Status> create_role(const ImportedUser& user) {
    CO_TRY_STATUS(check_time());
    Role role = user.role;
    CO_TRY(role.password, co_await verifier_of(user));
    undos_.emplace_back([this, &user] { return change_roles(AccessState::drop(user.role.name)); });
    AuditedAct act = admin_.audit("IMPORT ROLE " + role.name);
    co_return keep_undo_unless_refused(act.end(co_await change_roles(AccessState::create(role))));
  }

  Task<Status> change_roles(Bytes command) {
    const Instant deadline = broker_.context.executor.now() + request_limit;
    CO_TRY_STATUS(
        co_await broker_.context.member.metadata.propose(AccessState::section_name, std::move(command), deadline));
    co_return Status();
  }

  /// After a refusal, what has that name is somebody else's.
  Status keep_undo_unless_refused(Status outcome) {
    if (!outcome && is_refusal(outcome.error())) undos_.pop_back();
    return outcome;
  }

  Admin& admin_;
  Broker& broker_;
  const ImportPlan& plan_;
  const Instant deadline_;
  std::vector<std::function<Task<Status>()>> undos_;
};

Task<Result<ImportReport>> plan_and_run(Admin& admin, const json::object& file, ImportOptions options) {
  const Instant deadline = admin.broker().context.executor.now() + options.request_time * 2 / 5;
  ImportPlanner planner(admin, std::move(options));
  CO_TRY_STATUS(co_await planner.read(file));
  if (!planner.report.problems.empty()) co_return ImportReport{.problems = std::move(planner.report.problems)};
  ImportRun run(admin, planner.plan, deadline);
  const Status applied = co_await run.apply();
  planner.report.changes = run.steps();
  if (applied) co_return std::move(planner.report);
  const Status undone = co_await run.undo();
  co_return fail(applied.error().code, "{}; {}", applied.error().message,
                 undone ? "nothing is imported" : "a part of the file could not be undone: import it again");
}

}  // namespace

Task<Result<ImportReport>> import_definitions(Admin& admin, const json::object& file, ImportOptions options) {
  AuditedAct act = admin.audit("IMPORT DEFINITIONS OF QUEUES");
  Result<ImportReport> report = act.end(co_await plan_and_run(admin, file, std::move(options)));
  if (report && !report->problems.empty()) (void)act.end(Status(fail(report->problems.front())));
  co_return report;
}

}  // namespace asterism::queues
