#include "services/databases/service/row_comparison.h"

#include <fmt/ranges.h>
#include <boost/json.hpp>

#include "front/http/json_members.h"
#include "services/databases/server/servers.h"
#include "services/databases/sql_files.h"

namespace asterism::databases {

namespace {

namespace json = boost::json;

/// Of a larger instance, a random sample of about this size is compared.
constexpr uint64_t compared_bytes = 128 << 20;

class RowComparison {
 public:
  RowComparison(Member& member, uint32_t number, const Survey& found, Instant deadline)
      : member_(member), primary_{found.instance.primary()}, deadline_(deadline) {
    query_.set_instance(number);
    for (const auto& [node, report] : found.servers)
      if (report && report->role() == proto::Report::STANDBY) standbys_.push_back(node);
  }

  Task<Status> run() {
    if (!primary_ || standbys_.empty()) co_return Status();
    query_.set_text(sql::databases_and_bytes);
    CO_TRY(const json::object all, co_await ask(primary_));
    if (!all.contains("names") || !all.at("names").is_array() || !all.at("bytes").is_number())
      co_return fail(ErrorCode::internal, "the primary lists no databases");
    const double percent = std::min(100.0, 100.0 * compared_bytes / all.at("bytes").to_number<double>());
    query_.set_text(fmt::format(sql::digest_tables, percent, member_.ports.random.below(INT32_MAX)));
    for (const json::value& name : all.at("names").as_array()) {
      query_.set_database(std::string(name.as_string()));
      const Status compared = co_await compare_database();
      const bool was_dropped = !compared && compared.error().code == ErrorCode::not_found;
      if (!was_dropped) CO_TRY_STATUS(compared);
    }
    co_return Status();
  }

  std::vector<std::string> differences;

 private:
  using Digests = std::map<NodeId, json::object>;

  Task<Result<json::object>> ask(NodeId node) {
    query_.set_wants_standby(node != primary_);
    CO_TRY(const Bytes answer, co_await ask_server(member_, node, query_, deadline_));
    if (auto parsed = parse_json_object(answer)) co_return std::move(*parsed);
    if (answer.empty()) co_return json::object();  // a database without tables
    co_return fail(ErrorCode::internal, "the answer of {} is no JSON object", member_.cluster.name_of(node));
  }

  /// The primary first, so that the standbys have all that it has shown.
  Task<Result<Digests>> ask_all() {
    Digests digests;
    CO_TRY(digests[primary_], co_await ask(primary_));
    for (const NodeId node : standbys_) {
      CO_TRY(digests[node], co_await ask(node));
    }
    co_return digests;
  }

  /// Empty if the servers that have compared the table agree.
  std::string describe(std::string_view table, const Digests& digests) const {
    std::map<std::string, std::vector<std::string>> holders;  // by digest
    for (const auto& [node, tables] : digests)
      if (const json::value* digest = tables.if_contains(table))
        holders[json::serialize(*digest)].emplace_back(member_.cluster.name_of(node));
    if (holders.size() < 2) return "";
    const auto has_majority = [&](const auto& each) { return 2 * each.second.size() > digests.size(); };
    const bool is_decided = std::ranges::any_of(holders, has_majority);
    std::vector<std::string> findings, outvoted;
    for (const auto& each : holders) {
      findings.push_back(fmt::format("{} on {}", each.first, fmt::join(each.second, " and ")));
      if (is_decided && !has_majority(each)) std::ranges::copy(each.second, std::back_inserter(outvoted));
    }
    std::string line =
        fmt::format("the table {} of the database {} has {}", table, query_.database(), fmt::join(findings, ", and "));
    for (const std::string& name : outvoted)
      line += fmt::format("; {0} differs from the majority: run asterism db rebuild {0}{1}", name,
                          query_.instance() == main_number ? "" : " --instance NAME");
    return line;
  }

  std::set<std::string> unequal(const Digests& digests) const {
    std::set<std::string> lines;
    for (const auto& [table, digest] : digests.at(primary_))
      if (std::string line = describe(table, digests); !line.empty()) lines.insert(std::move(line));
    return lines;
  }

  /// A write changes a digest for good, so only a real difference is the same in all rounds.
  Task<Status> compare_database() {
    // A standby may show a commit that the primary has not released yet.
    constexpr Duration release_time = 1s;
    CO_TRY(const Digests first, co_await ask_all());
    std::set<std::string> suspects = unequal(first);
    for (const Duration pause : {Duration(0s), release_time}) {
      if (suspects.empty()) break;
      co_await sleep_for(pause);
      CO_TRY(const Digests later, co_await ask_all());
      const std::set<std::string> found = unequal(later);
      std::erase_if(suspects, [&](const std::string& line) { return !found.contains(line); });
    }
    differences.insert(differences.end(), suspects.begin(), suspects.end());
    co_return Status();
  }

  Member& member_;
  const NodeId primary_;
  const Instant deadline_;
  std::vector<NodeId> standbys_;
  proto::Query query_;
};

}  // namespace

Task<std::vector<std::string>> compare_rows(Member& member, InstanceGroup& group, Survey found, Instant deadline) {
  RowComparison comparison(member, group.number, found, deadline);
  for (const auto& [node, loss] : found.objections())
    comparison.differences.push_back(fmt::format(
        "PostgreSQL's base backup lacks {}, which {} has: see asterism db status", loss, member.cluster.name_of(node)));
  const Status compared = co_await comparison.run();
  if (!compared)
    comparison.differences.push_back("PostgreSQL's rows were not all compared: " + compared.error().message);
  co_return comparison.differences;
}

}  // namespace asterism::databases
