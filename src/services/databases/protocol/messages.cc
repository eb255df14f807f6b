#include "services/databases/protocol/messages.h"

#include <utility>

#include "engine/base/parse_as.h"

namespace asterism::databases {

static constexpr char wal_data_kind = 'w', keepalive_kind = 'k', progress_kind = 'r', feedback_kind = 'h';

/// Takes the text up to the separator, and the separator.
static std::string_view take_field(std::string_view& text, char separator) {
  const std::string_view field = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(text.size(), field.size() + 1));
  return field;
}

Result<TextRow> decode_row(BytesView body) {
  ByteReader in(body);
  TextRow row;
  for (size_t left = in.u16_be(); left > 0 && !in.failed(); --left) row.emplace_back(wire::read_value(in).value_or(""));
  if (in.failed()) return fail(ErrorCode::invalid_argument, "a malformed row");
  return row;
}

Bytes encode_result(const TextRow& row) {
  constexpr size_t nameless_column_bytes = 19;  // a standby reads neither names nor types
  Bytes columns, values;
  ByteWriter(columns).u16_be(static_cast<uint16_t>(row.size()));
  columns.append(row.size() * nameless_column_bytes, '\0');
  ByteWriter out(values);
  out.u16_be(static_cast<uint16_t>(row.size()));
  for (const std::string& value : row) {
    out.u32_be(static_cast<uint32_t>(value.size()));
    out.raw(value);
  }
  return encode_message(wire::backend::row_description, columns) + encode_message(wire::backend::data_row, values) +
         encode_message(wire::backend::command_complete, Bytes("SELECT 1") + '\0');
}

Error decode_error(BytesView body) {
  Error error(ErrorCode::unavailable, "");
  while (!body.empty()) {
    const std::string_view field = take_field(body, '\0');
    if (field == "VERROR") error.code = ErrorCode::invalid_argument;
    if (field == "C3D000") error.code = ErrorCode::not_found;
    if (field == "C42P04") error.code = ErrorCode::already_exists;
    if (field == "C53100" && error.code == ErrorCode::invalid_argument) error.code = ErrorCode::no_space;
    if (field.starts_with('M')) error.message = field.substr(1);
  }
  return error;
}

std::string_view error_field(BytesView body, char kind) {
  while (!body.empty())
    if (const std::string_view field = take_field(body, '\0'); field.starts_with(kind)) return field.substr(1);
  return {};
}

std::optional<Bytes> with_relation_hint(BytesView answers, size_t error_at,
                                        const std::function<std::string(std::string_view)>& find_hint) {
  constexpr std::string_view undefined_table = "42P01", before_name = "relation \"", after_name = "\" does not exist";
  const std::optional<wire::Message> error =
      wire::first_frame(answers.substr(error_at), 1, answers.size()).value_or(std::nullopt);
  if (!error || error_field(error->body, 'C') != undefined_table || !error_field(error->body, 'H').empty())
    return std::nullopt;
  std::string_view name = error_field(error->body, 'M');
  if (!name.starts_with(before_name)) return std::nullopt;
  name.remove_prefix(before_name.size());
  if (!name.ends_with(after_name)) return std::nullopt;
  name.remove_suffix(after_name.size());
  const std::string hint = find_hint(name);
  if (hint.empty()) return std::nullopt;
  const Bytes body = 'H' + hint + '\0' + Bytes(error->body);
  return Bytes(answers.substr(0, error_at))
      .append(encode_message(error->type, body))
      .append(answers.substr(error_at + error->size));
}

Result<Bytes> with_parameter(BytesView start_packet, std::string_view name, std::string_view value) {
  TRY(wire::StartPacket packet,
      wire::StartPacket::decode(start_packet.substr(std::min(start_packet.size(), wire::length_bytes))));
  for (auto& parameter : packet.parameters)
    if (parameter.first == name) parameter.second = value;
  return wire::encode_start(packet);
}

Result<Bytes> with_client_address(BytesView start_packet, std::string_view address, bool is_in_application_name) {
  constexpr size_t application_name_bytes_max = 63;
  TRY(wire::StartPacket packet,
      wire::StartPacket::decode(start_packet.substr(std::min(start_packet.size(), wire::length_bytes))));
  std::string_view application;
  for (const auto& [name, value] : packet.parameters)
    if (name == "application_name") application = value;
  // The server would cut the address off.
  const std::string ending = fmt::format("{}{}", application.empty() ? "" : " - ", address);
  const std::string named = std::string(application.substr(0, application_name_bytes_max - ending.size())) + ending;
  // The last parameter of a name counts.
  packet.parameters.emplace_back("asterism.client_addr", address);
  if (is_in_application_name) packet.parameters.emplace_back("application_name", named);
  return wire::encode_start(packet);
}

Bytes encode_message(char type, BytesView body) {
  Bytes bytes;
  wire::append_message(bytes, type, body);
  return bytes;
}

Result<uint64_t> parse_unsigned(std::string_view digits, int base) {
  const auto number = parse_as<uint64_t>(digits, base);
  if (!number) return fail(ErrorCode::invalid_argument, "'{}' is no number", digits);
  return *number;
}

std::string position_text(uint64_t position) { return fmt::format("{:X}/{:X}", position >> 32, position & UINT32_MAX); }

Result<uint64_t> parse_position(std::string_view text) {
  TRY(const uint64_t high, parse_unsigned(take_field(text, '/'), 16));
  TRY(const uint64_t low, parse_unsigned(text, 16));
  return high << 32 | low;
}

std::string segment_name(uint32_t timeline, uint64_t position, uint64_t segment_bytes) {
  return fmt::format("{:08X}{:08X}{:08X}", timeline, position >> 32, (position & UINT32_MAX) / segment_bytes);
}

std::string history_text(std::span<const uint64_t> switches) {
  std::string text;
  for (size_t i = 0; i < switches.size(); ++i)
    text += fmt::format("{}\t{}\tfailover\n", i + 1, position_text(switches[i]));
  return text;
}

Result<uint64_t> parse_last_switch(std::string_view history) {
  std::string_view line;
  while (!history.empty()) line = take_field(history, '\n');
  take_field(line, '\t');
  return parse_position(take_field(line, '\t'));
}

Result<ReplicationCommand> ReplicationCommand::decode(BytesView query_body) {
  std::string_view text = take_field(query_body, '\0');
  const std::string_view verb = take_field(text, ' ');
  if (verb == "IDENTIFY_SYSTEM") return ReplicationCommand{.kind = Kind::identify_system};
  ReplicationCommand command{.kind = Kind::timeline_history};
  if (verb == "START_REPLICATION") {
    command.kind = Kind::start_replication;
    TRY(command.position, parse_position(take_field(text, ' ')));
    take_field(text, ' ');  // TIMELINE
  } else if (verb != "TIMELINE_HISTORY") {
    return fail(ErrorCode::invalid_argument, "the unknown replication command {}", verb);
  }
  TRY(command.timeline, parse_unsigned(text));
  return command;
}

Bytes WalData::encode() const {
  Bytes bytes;
  {
    wire::MessageWriter out(bytes, wire::backend::copy_data);
    out.u8(wal_data_kind);
    out.u64_be(position);
    out.u64_be(position + wal.size());
    out.u64_be(0);  // the sender's time
    out.raw(wal);
  }
  return bytes;
}

Result<WalData> WalData::decode(BytesView body) {
  ByteReader in(body);
  const uint8_t kind = in.u8();
  if (kind == keepalive_kind) return WalData();
  const uint64_t position = in.u64_be();
  const uint64_t sender_end = in.u64_be();
  in.raw(sizeof(uint64_t));  // the sender's time
  if (kind != wal_data_kind || in.failed()) return fail(ErrorCode::invalid_argument, "a malformed message of WAL");
  return WalData{.position = position, .wal = in.rest(), .sender_end = sender_end};
}

Bytes encode_keepalive() {
  Bytes body;
  ByteWriter out(body);
  out.u8(keepalive_kind);
  out.u64_be(0);  // the sender's end
  out.u64_be(0);  // its time
  out.u8(1);      // it wants a reply
  return encode_message(wire::backend::copy_data, body);
}

Bytes encode_progress(uint64_t position, bool wants_reply) {
  Bytes body;
  ByteWriter out(body);
  out.u8(progress_kind);
  for (int i = 0; i < 3; ++i) out.u64_be(position);
  out.u64_be(0);  // the sender's time
  out.u8(wants_reply);
  return encode_message(wire::frontend::copy_data, body);
}

Bytes encode_catalog_feedback(uint64_t xmin) {
  Bytes body;
  ByteWriter out(body);
  out.u8(feedback_kind);
  out.u64_be(0);  // the sender's time
  out.u64_be(0);  // the horizon of all tables
  out.u32_be(static_cast<uint32_t>(xmin));
  out.u32_be(static_cast<uint32_t>(xmin >> 32));
  return encode_message(wire::frontend::copy_data, body);
}

std::optional<uint64_t> decode_replayed(BytesView body) {
  ByteReader in(body);
  const uint8_t kind = in.u8();
  in.raw(2 * sizeof(uint64_t));  // written and flushed
  const uint64_t replayed = in.u64_be();
  if (kind != progress_kind || in.failed()) return std::nullopt;
  return replayed;
}

void EarlyCommits::scan(BytesView log) {
  // Both warnings of PostgreSQL's syncrep.c have these words.
  constexpr std::string_view wait_words = "wait for synchronous replication";
  // Those of snapbuild.c come before any output, and after a function has chosen the end of the WAL that it reads.
  constexpr std::string_view decoding_words = "logical decoding found consisten";
  static_assert(wait_words.size() == decoding_words.size(), "the tail must not hold either whole");
  tail_ += log;
  if (tail_.contains(decoding_words)) ++decodings_;
  if (tail_.contains(wait_words) || tail_.contains(decoding_words)) ++count_;
  tail_.erase(0, tail_.size() - std::min(tail_.size(), wait_words.size() - 1));
}

bool names_slot_function(BytesView requests) {
  for (const BytesView ending : {"_replication_slot", "_REPLICATION_SLOT"}) {
    // The view pg_replication_slots and pg_replication_slot_advance() are not meant.
    for (size_t at = requests.find(ending); at != requests.npos; at = requests.find(ending, at + 1))
      if (requests.substr(at + ending.size(), 1).find_first_of("sS_") == requests.npos) return true;
  }
  return false;
}

bool ends_request(BytesView answers) {
  using namespace std::string_view_literals;
  return !answers.empty() && answers.substr(0, answers.size() - 1).ends_with("Z\0\0\0\5"sv);
}

std::optional<uint32_t> find_process_id(BytesView answers) {
  while (const auto message = wire::first_frame(answers, 1, answers.size()).value_or(std::nullopt)) {
    if (message->type == wire::backend::key_data) return ByteReader(message->body).u32_be();
    answers.remove_prefix(message->size);
  }
  return std::nullopt;
}

bool CatalogChanges::scan(BytesView answers) {
  using namespace std::string_view_literals;
  // The ends of CommandComplete, from the last byte of its length on; ReadyForQuery outside a transaction.
  static constexpr BytesView role_tags[] = {"\020CREATE ROLE\0"sv, "\017ALTER ROLE\0"sv, "\007DO\0"sv};
  static constexpr BytesView subscription_tags[] = {"\030CREATE SUBSCRIPTION\0"sv, "\027ALTER SUBSCRIPTION\0"sv,
                                                    "\007DO\0"sv};
  constexpr BytesView idle = "Z\0\0\0\5I"sv;
  constexpr size_t scanned_bytes_max = 1024;
  answers.remove_prefix(answers.size() - std::min(answers.size(), scanned_bytes_max));
  for (const BytesView tag : of_ == Of::roles ? role_tags : subscription_tags) is_pending_ |= answers.contains(tag);
  // Nobody sees the changes of a prepared transaction yet.
  if (!is_pending_ || answers.contains("PREPARE TRANSACTION\0"sv)) return false;
  return answers.ends_with(idle) && std::exchange(is_pending_, false);
}

AnswerCounter::Counts AnswerCounter::scan(BytesView answers) {
  constexpr size_t header_bytes = 1 + wire::length_bytes;
  const size_t size = answers.size();
  Counts counts;
  while (answers.size() > body_left_) {
    answers.remove_prefix(std::exchange(body_left_, 0));
    if (header_.empty() && answers[0] == wire::backend::error) counts.error_at = size - answers.size();
    const BytesView part = answers.substr(0, header_bytes - header_.size());
    header_ += part;
    answers.remove_prefix(part.size());
    if (header_.size() < header_bytes) break;
    counts.requests += header_[0] == wire::backend::ready;
    counts.errors += header_[0] == wire::backend::error;
    body_left_ = load_big_endian<uint32_t>(&header_[1]) - wire::length_bytes;
    header_.clear();
  }
  body_left_ -= answers.size();
  return counts;
}

}  // namespace asterism::databases
