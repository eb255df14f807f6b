#include "services/databases/server/scripts.h"
#include "services/databases/simulation/processes.h"
#include "services/databases/sql_files.h"

namespace asterism::databases::model {

namespace {

using Rows = std::vector<TextRow>;

/// Transaction ids rise with the WAL.
uint32_t transaction_at(uint64_t position) { return static_cast<uint32_t>(position / 8); }

Result<SlotState*> slot_named(Server& server, const std::string& name) {
  const auto found = server.folder.slots.find(name);
  if (found == server.folder.slots.end())
    return fail(ErrorCode::invalid_argument, "replication slot \"{}\" does not exist", name);
  return &found->second;
}

Rows read_slots(const Server& server) {
  const std::string held = server.held_xmin != 0 ? std::to_string(server.held_xmin) : "";
  Rows rows{{std::to_string(transaction_at(server.wal.end())), held}};
  for (const auto& [name, slot] : server.folder.slots)
    rows.push_back(
        {name, "logical", position_text(slot.restart), position_text(slot.confirmed), "", to_hex(slot.encode())});
  rows.push_back({position_text(server.wal.end())});
  return rows;
}

Rows describe_sender(const Server& server, std::string_view text) {
  const auto backend = server.backends.find(parse_unsigned(text_between(text, "pid = ", " ")).value());
  const uint64_t sent = backend != server.backends.end() ? backend->second->sent : 0;
  return {{position_text(server.wal.end()), sent != 0 ? "streaming" : "startup", position_text(sent), "f"}};
}

Result<Rows> create_slot(Server& server, std::string name) {
  server.folder.slots[std::move(name)] = new_slot(server);
  server.log("LOG:  logical decoding found consistent point");
  return Rows();
}

Result<Rows> advance_slot(Server& server, std::string_view text) {
  TRY(SlotState* const slot, slot_named(server, text_between(text, "slot_name = '", "'")));
  const uint64_t position = parse_position(text_between(text, "(slot_name, '", "'")).value();
  // The node moves no copy back, and none beyond the replay.
  ASSERT(slot->confirmed <= position && position <= server.data.position);
  confirm_slot(*slot, position);
  return Rows();
}

}  // namespace

void confirm_slot(SlotState& slot, uint64_t position) {
  if (position <= slot.confirmed) return;
  slot.restart = std::exchange(slot.confirmed, position);
  slot.catalog_xmin = transaction_at(slot.restart);
}

SlotState new_slot(const Server& server) {
  const uint64_t end = server.wal.end();
  return {.is_created = true, .catalog_xmin = transaction_at(end), .restart = end, .confirmed = end};
}

Task<void> stream_inserts(Server& server, Backend& backend, std::function<bool(uint64_t, std::string_view)> send) {
  while (true) {
    // The model keeps no older WAL, so `data` has the inserts that queries see.
    const auto seen = server.data.inserts.upper_bound(backend.sent);
    if (seen == server.data.inserts.end()) backend.sent = std::max(backend.sent, server.data.position);
    uint64_t end = 0;
    Commit commit;
    if (seen != server.data.inserts.end()) {
      std::tie(end, commit) = *seen;
      backend.sent = end;
    } else {
      if (!server.wal.record_at(backend.sent) && !send(backend.sent, "")) co_return;
      co_await server.until([&] { return server.wal.record_at(backend.sent).has_value(); });
      const Wal::Record record = *server.wal.record_at(backend.sent);
      end = record.end;
      commit = Commit::decode(record.body);
    }
    if (!server.lives()) co_return;
    const bool is_meant = commit.kind == Commit::Kind::insert && commit.database == backend.database;
    if (is_meant && !send(end, commit.rows)) co_return;
    co_await server.get_processor();
    backend.sent = end;
  }
}

std::optional<Result<Rows>> execute_for_slots(Server& server, std::string_view text) {
  if (text == sql::read_slots) return read_slots(server);
  if (text.contains("pg_stat_get_wal_senders")) return describe_sender(server, text);
  if (text.contains("rolreplication")) return Rows{{"t"}};
  if (text.contains("pg_replication_slot_advance")) return advance_slot(server, text);
  if (text.ends_with("WHERE slot_type = 'logical'")) return Rows();  // no advance is still running
  if (text.starts_with("CREATE_REPLICATION_SLOT reader_")) return create_slot(server, text_between(text, " ", " "));
  if (text.contains("SELECT slot_name, database")) {
    Rows rows;
    for (const auto& [name, slot] : server.folder.slots) rows.push_back({name, node_database});
    return rows;
  }
  if (text.contains("pg_drop_replication_slot")) {
    server.folder.slots.erase(text_between(text, "slot_name = '", "'"));
    return Rows();
  }
  if (!text.starts_with("DROP_REPLICATION_SLOT")) return std::nullopt;
  const std::string name = text_between(text, " ", " ");
  if (const Result<SlotState*> slot = slot_named(server, name); !slot) return fail(slot.error());
  server.folder.slots.erase(name);
  return Rows();
}

Task<Status> send_changes(Server& server, Link& link, Backend& backend, std::string command) {
  const std::string name = text_between(command, "SLOT ", " ");
  CO_TRY(const SlotState* const slot, slot_named(server, name));
  backend.sent = slot->confirmed;
  CO_TRY_STATUS(co_await link.send(encode_message(wire::backend::copy_both, Bytes(3, '\0'))));
  TaskGroup streaming(server.executor());
  streaming.spawn(stream_inserts(server, backend, [&](uint64_t end, std::string_view rows) {
    return rows.empty() || link.stream().try_write(WalData{.position = end, .wal = rows}.encode());
  }));
  while (true) {
    CO_TRY(const wire::Message progress, co_await link.receive());
    CO_TRY(SlotState* const read, slot_named(server, name));
    confirm_slot(*read, decode_replayed(progress.body).value());
  }
}

void load_slots(Folder& folder, BytesView files) {
  while (!files.empty()) {
    const BytesView head = files.substr(0, files.find('\n') + 1);
    const BytesView content = files.substr(head.size(), parse_unsigned(head.substr(0, head.find(' '))).value());
    const std::string name = text_between(head, "pg_replslot/", "/");
    if (!name.empty()) folder.slots[name] = SlotState::decode(content).value();
    files.remove_prefix(head.size() + content.size());
  }
}

}  // namespace asterism::databases::model
