#include "services/keys/cli/missing_keys.h"

#include <boost/json.hpp>

#include "front/command/output.h"
#include "front/command/progress_bar.h"
#include "front/command/run_task.h"
#include "services/keys/limits.h"
#include "services/keys/redis/json_word.h"

namespace asterism {

namespace {

constexpr size_t expected_batch_bytes = 1 << 20;
constexpr size_t missing_named_max = 10, missing_name_bytes_shown = 100;
/// The clocks of the two sides may differ.
constexpr int64_t expiry_margin_ms = 5000;
constexpr const char* compared_page_keys = "1000";

/// A login may have only the rights that the move itself needs.
Status end_comparison(const Status& compared) {
  if (compared) return {};
  const Error& error = compared.error();
  if (error.code != ErrorCode::unauthorized)
    return fail(error.code, "the keys are written, but could not be compared: {}", error.message);
  print_error("the two sides were not compared: " + error.message);
  return {};
}

}  // namespace

Status MissingKeys::expect(BytesView name, std::optional<uint64_t> expires_ms) {
  ByteWriter out(batch_);
  out.varint(target_.database);
  out.varint(std::min<uint64_t>(expires_ms.value_or(INT64_MAX), INT64_MAX));
  out.sized(name);
  if (batch_.size() < expected_batch_bytes) return {};
  if (!spool_) {
    TRY(spool_, Spool::create(core_.random()));
  }
  Bytes sized;
  ByteWriter(sized).u64_be(batch_.size());
  return spool_->append(sized + std::exchange(batch_, {}));
}

Status MissingKeys::look_for_expected() { return end_comparison(look_for_batches()); }

Status MissingKeys::look_for_batches() {
  while (spool_) {
    TRY(const Bytes size, spool_->take(sizeof(uint64_t)));
    if (size.empty()) break;
    TRY(const Bytes packed, spool_->take(ByteReader(size).u64_be()));
    TRY_STATUS(look_for_packed(packed));
  }
  return look_for_packed(std::exchange(batch_, {}));
}

Status MissingKeys::look_for_packed(BytesView packed) {
  struct Expected {
    std::vector<Bytes> names;
    std::vector<int64_t> expiries_ms;
  };
  std::map<uint64_t, Expected> by_database;
  for (ByteReader in(packed); !in.at_end() && !in.failed();) {
    Expected& expected = by_database[in.varint()];
    expected.expiries_ms.push_back(static_cast<int64_t>(in.varint()));
    expected.names.emplace_back(in.sized());
  }
  for (const auto& [database, expected] : by_database) {
    target_.database = database;
    TRY(const std::vector<size_t> absent, find_absent(expected.names));
    const int64_t now_ms = core_.clock().wall_now().us / 1000;
    for (const size_t index : absent)
      if (expected.expiries_ms[index] > now_ms + expiry_margin_ms) note_missing(expected.names[index]);
  }
  return {};
}

Status MissingKeys::look_for_those_of(KeysTarget& source, std::optional<uint64_t> only_database) {
  return end_comparison(compare_databases(source, only_database));
}

Status MissingKeys::compare_databases(KeysTarget& source, std::optional<uint64_t> only_database) {
  TRY(const auto at_source, *run_task(core_, source.count_by_database()));
  TRY(auto at_target, *run_task(core_, target_.count_by_database()));
  for (const auto& [database, count] : at_source) {
    // The move has left out the other databases.
    const bool is_moved =
        only_database ? database == only_database : database < (target_.is_cluster ? 1 : keys::databases);
    if (!is_moved) continue;
    source.database = database;
    target_.database = target_.is_cluster ? 0 : database;
    if (at_target[target_.database] != count) TRY_STATUS(compare_database(source));
  }
  return {};
}

Status MissingKeys::compare_database(KeysTarget& source) {
  Bytes cursor = "0";
  do {
    TRY(const boost::json::array replies, ask(source, {{"SCAN", cursor, "COUNT", compared_page_keys}}));
    const boost::json::array* page = replies[0].if_array();
    if (page == nullptr || page->size() != 2 || !page->back().is_array())
      return fail(ErrorCode::corrupt, "the reply to SCAN is malformed");
    cursor = keys::from_json_word(page->front()).value_or("0");
    std::vector<Bytes> names, absent_names;
    for (const boost::json::value& word : page->back().get_array())
      if (Bytes name = keys::from_json_word(word).value_or(""); name.size() <= keys::key_bytes_max)
        names.push_back(std::move(name));
    TRY(const std::vector<size_t> absent, find_absent(names));
    for (const size_t index : absent) absent_names.push_back(names[index]);
    // The key may have expired since the page was read.
    TRY(const boost::json::array lifetimes_ms, ask_about(source, "PTTL", absent_names));
    for (size_t i = 0; i < absent_names.size(); ++i) {
      const int64_t* left_ms = lifetimes_ms[i].if_int64();
      if (left_ms != nullptr && (*left_ms == -1 || *left_ms > expiry_margin_ms)) note_missing(absent_names[i]);
    }
  } while (cursor != "0");
  return {};
}

Result<boost::json::array> MissingKeys::ask(KeysTarget& side, std::vector<KeysCommand> commands) {
  TRY(boost::json::array replies, *run_task(core_, side.run(std::move(commands))));
  for (const boost::json::value& reply : replies) {
    const std::optional<std::string> error = error_of_reply(reply);
    if (!error) continue;
    const bool is_forbidden = error->starts_with("NOPERM") || error->starts_with("ERR unknown command");
    return fail(is_forbidden ? ErrorCode::unauthorized : ErrorCode::unavailable, "{}", *error);
  }
  return replies;
}

Result<boost::json::array> MissingKeys::ask_about(KeysTarget& side, BytesView command, std::span<const Bytes> names) {
  boost::json::array all;
  while (all.size() < names.size()) {
    std::vector<KeysCommand> commands;
    size_t cost = 0;
    for (size_t i = all.size(); i < names.size() && cost < KeysClient::cost_max / 2; ++i) {
      commands.push_back({Bytes(command), names[i]});
      cost += KeysClient::cost_of(commands.back());
    }
    TRY(const boost::json::array replies, ask(side, std::move(commands)));
    all.insert(all.end(), replies.begin(), replies.end());
  }
  return all;
}

Result<std::vector<size_t>> MissingKeys::find_absent(std::span<const Bytes> names) {
  TRY(const boost::json::array found, ask_about(target_, "EXISTS", names));
  std::vector<size_t> absent;
  for (size_t i = 0; i < found.size(); ++i)
    if (found[i] == 0) absent.push_back(i);
  return absent;
}

void MissingKeys::note_missing(BytesView name) {
  if (++count_ > missing_named_max) return;
  named_ += fmt::format("\n  the key {} of database {}", printable(name.substr(0, missing_name_bytes_shown)),
                        target_.database);
}

Status MissingKeys::check() const {
  if (count_ == 0) return {};
  return fail(ErrorCode::not_found,
              "the target lacks {}. Unless a client has deleted them, it has evicted them: raise its maxmemory. Among "
              "them are:{}",
              plural(with_commas(count_), "key"), named_);
}

}  // namespace asterism
