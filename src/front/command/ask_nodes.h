// Asks the running nodes of a cluster over HTTP.
#pragma once

#include <boost/json/object.hpp>

#include "engine/base/time.h"
#include "engine/runtime/real/core.h"
#include "engine/runtime/task_group.h"
#include "front/command/cluster_folder.h"
#include "front/command/server.h"
#include "front/http/http_client.h"
#include "front/http/json_members.h"

namespace asterism {

/// The headers that prove who this command is: the secret of the node's folder, or the login at a remote node.
HttpHeaders proof_headers(const NodeConfig& config);
/// The same for a node with authentication, and none for others.
HttpHeaders headers_for(const NodeConfig& config);

struct NodeAnswer {
  NodeConfig config;
  std::optional<ProcessName> process;
  /// The response to GET /status, or why there is no answer.
  Result<boost::json::object> status;
  bool up_elsewhere = false;          // see add_other_members()
  std::vector<NodeAnswer> further{};  // see by_machine() in machine_answers.h

  /// The status, which is empty if there is no answer.
  const boost::json::object& told() const;
};

/// Asks all these nodes at once for their status, while the core runs.
class StatusQuestion {
 public:
  /// For each node; a remote one is further away, and checks a password.
  static constexpr Duration local_limit = 1s, remote_limit = 5s;
  /// By then every node has answered or timed out.
  static constexpr Duration limit = remote_limit + 1s;

  StatusQuestion(RealCore& core, std::vector<NodeConfig> configs);
  StatusQuestion(const StatusQuestion&) = delete;
  ~StatusQuestion();
  bool done() const { return tasks_.size() == 0; }
  /// In the order of the nodes; those that have not answered yet have an error.
  const std::vector<NodeAnswer>& answers() const { return answers_; }

 private:
  std::vector<NodeAnswer> answers_;
  std::vector<std::unique_ptr<Network>> networks_;
  TaskGroup tasks_;
};

/// Asks all of nodes_to_ask() at once, and once more if a local node is late that no other calls down. Errors: those of
/// nodes_to_ask().
Result<std::vector<NodeAnswer>> ask_status(const std::string& data);

/// Appends the members that the cluster knows and the folder does not: those of other machines, and lost ones. They
/// are not asked; settings that the cluster does not know are those of the first node. Drops remote nodes that have
/// left, and orders the remaining remote nodes by id.
void add_other_members(std::vector<NodeAnswer>& answers);
/// Gives those other members that are up a status with `state`, `uptime_s` and `load`, which the freshest node fetches.
/// A member keeps its error if that fails.
void add_relayed_status(std::vector<NodeAnswer>& answers);
/// The lists `errors` and `warnings` of the freshest node. Errors: those of ask_node().
Result<boost::json::object> ask_problems(const std::vector<NodeAnswer>& answers);
/// GET /holdings of the freshest node. Errors: those of ask_node().
Result<boost::json::object> ask_holdings(const std::vector<NodeAnswer>& answers);

/// A node's state, from its own answer and the others'. up: it serves clients. draining, drained: it gets or is
/// ready to be stopped. starting: it answers, and does not serve yet, or not all others have seen yet that it is back,
/// so that the next one cannot be restarted without a failed request. joining, leaving: it is the subject of the change
/// of members that is under way. left: it is no member any more. full: its disk is. down: it does not answer.
/// With further nodes it is the machine's state, which is up or drained only if all of them are.
const char* state_word(const NodeAnswer& answer, const std::vector<NodeAnswer>& all);

/// One call to one node, whose address the call need not have; with TLS where the node has it. Any status is a success.
/// Errors: those of http_call().
Result<HttpResponse> call_node(const NodeConfig& config, HttpCall call);
/// As call_node(), and the object that it answers with. Errors: likewise; corrupt where the answer is no JSON object;
/// internal with what the node said where its status is not 200; already_exists with its words alone where it is 409.
Result<boost::json::object> ask_node(const NodeConfig& config, HttpCall call);
/// As ask_node() with POST.
Result<boost::json::object> post_to_node(const NodeConfig& config, const std::string& target, Duration limit,
                                         const std::string& body = "");

/// As post_to_node(), to one serving node after the other until one decides: that it is done, or with
/// already_exists that it is refused. Errors: that one; unavailable where none serves; the last node's error.
Status post_to_cluster(const std::string& data, const std::string& target, const boost::json::object& body);

/// The change of members that is under way as the freshest node tells it, with `moved_mib_s`: what all nodes together
/// fetch and send for it now. Nothing where there is none.
std::optional<boost::json::object> change_under_way(const std::vector<NodeAnswer>& answers);

/// Whether the node, or the machine of that name, comes or goes by the change, or gets other tokens or more cores.
bool is_about(const boost::json::object& change, const std::string& name);

/// Whether the node of this status reaches most of the metadata's voters.
bool reaches_majority(const boost::json::object& status);
/// For each node that answers and calls others down that answer too: "db1 cannot reach db2, db3".
std::vector<std::string> broken_links(const std::vector<NodeAnswer>& answers);

/// What the status says of the member of that name. Empty if it knows none.
const boost::json::object& listed_member(const boost::json::object& status, const std::string& name);
/// Whether the node of this status knows a member of that name.
bool is_member(const boost::json::object& status, const std::string& name);

/// The status of the node that has applied most of the metadata log, and of those one that reaches a majority; null
/// where none answers.
const boost::json::object* freshest(const std::vector<NodeAnswer>& answers);
/// The answer that has that status; null where none answers.
const NodeAnswer* freshest_answer(const std::vector<NodeAnswer>& answers);
/// Asks the cluster's nodes for it. Errors: unavailable where none answers; those of ask_status().
Result<boost::json::object> status_of_cluster(const std::string& data);

/// exact_text_member(), made printable().
std::string text_member(const boost::json::object& object, std::string_view name);
/// strings_member(), made printable().
std::vector<std::string> texts_member(const boost::json::object& object, std::string_view name);

}  // namespace asterism
