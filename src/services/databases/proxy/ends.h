// The two ends of a session's tunnel, and what each checks for every piece.
#pragma once

#include "services/databases/protocol/write_barrier.h"
#include "services/databases/proxy/other_instances.h"
#include "services/databases/proxy/tunnels.h"
#include "services/databases/server/server_keeper.h"

namespace asterism::databases {

class ClientEnd final : public Tunnels::End {
 public:
  /// `role`: none where the cluster has no logins, and for the node's own sessions.
  ClientEnd(Tunnels& tunnels, NodeId peer, std::shared_ptr<Stream> stream, const ServiceContext& context,
            std::optional<Principal> role, const proto::Login& login);

  std::unique_ptr<OtherInstances> other_instances;  // if the session needs it; set before run()

 private:
  Task<Status> before_sending(BytesView& requests) override;
  Task<Status> before_writing(BytesView& answers) override;

  const ServiceContext& context_;
  const std::optional<Principal> role_;
  const bool is_superuser_;  // at the login
  Instant sent_at_ = context_.executor.now();
  AnswerCounter counter_;
  std::optional<Bytes> hinted_answers_;  // that are being written
};

class ServerEnd final : public Tunnels::End {
 public:
  ServerEnd(Tunnels& tunnels, NodeId peer, std::unique_ptr<Stream> stream, std::shared_ptr<ServerRun> run,
            proto::Login login);
  ~ServerEnd() override { --run_->sessions; }

 private:
  Task<Status> before_sending(BytesView& answers) override;
  Task<Status> before_writing(BytesView& requests) override;
  Task<Status> await_slots(BytesView answers);
  Status check_session();

  const std::shared_ptr<ServerRun> run_;
  const proto::Login login_;
  const uint64_t* const missed_layouts_;  // of the router's node; null without a router
  const uint64_t missed_at_login_ = missed_layouts_ != nullptr ? *missed_layouts_ : 0;
  CatalogChanges role_changes_{CatalogChanges::Of::roles};
  CatalogChanges subscription_changes_{CatalogChanges::Of::subscriptions};
  bool handles_slots_ = login_.replicates();  // for good, since the statement may be a prepared one
  std::optional<uint32_t> process_id_;        // of a replication connection
  Instant next_look_at_{0};
  WriteBarrier barrier_;
  const bool has_barrier_ = !login_.wants_standby() && !login_.is_of_node();
  /// Of the cluster's user at the login, or when one of that name was added.
  std::string user_fingerprint_ = fingerprint_of_user(run_->server.context.access, login_.user());
};

}  // namespace asterism::databases
