#include "services/databases/protocol/query_answer.h"

#include <algorithm>

#include "engine/base/utf8.h"

namespace asterism::databases {

namespace {

constexpr std::pair<uint32_t, std::string_view> common_type_names[] = {{16, "boolean"},     {17, "bytea"},
                                                                       {19, "name"},        {20, "bigint"},
                                                                       {21, "smallint"},    {23, "integer"},
                                                                       {25, "text"},        {114, "json"},
                                                                       {700, "real"},       {701, "double precision"},
                                                                       {1042, "character"}, {1043, "character varying"},
                                                                       {1082, "date"},      {1083, "time"},
                                                                       {1114, "timestamp"}, {1184, "timestamptz"},
                                                                       {1186, "interval"},  {1700, "numeric"},
                                                                       {2950, "uuid"},      {3802, "jsonb"}};

/// What a value costs in JSON's memory beside its text.
constexpr size_t answer_value_bytes = 32;

std::string_view common_type_name(uint32_t oid) {
  for (const auto& [known, name] : common_type_names)
    if (known == oid) return name;
  return "";
}

boost::json::object report_in(BytesView body) {
  std::string message(error_field(body, 'M'));
  if (const std::string_view detail = error_field(body, 'D'); !detail.empty()) message.append(": ").append(detail);
  return {{"state", to_utf8(error_field(body, 'C'))},
          {"message", to_utf8(message)},
          {"hint", to_utf8(error_field(body, 'H'))},
          {"position", parse_unsigned(error_field(body, 'P')).value_or(0)}};
}

boost::json::object own_notice(std::string_view message) {
  return {{"state", "01000"}, {"message", message}, {"hint", ""}, {"position", 0}};
}

}  // namespace

void QueryAnswer::add(const wire::Message& message) {
  switch (message.type) {
    case wire::backend::row_description:
      return describe(message.body);
    case wire::backend::data_row:
      return add_row(message);
    case wire::backend::command_complete:
      return complete(message.body);
    case wire::backend::notice:
      return add_notice(report_in(message.body));
    case wire::backend::copy_out:
      return add_notice(own_notice("The data of COPY is not shown here."));
    case wire::backend::error:
      error_ = report_in(message.body);
      is_complete_ = error_field(message.body, 'V') != "ERROR";
      return;
    case wire::backend::ready:
      if (message.body != "I")
        notices_.push_back(own_notice("The transaction was left open, and is rolled back."));
      else if (!error_.is_null() && !results_.empty())
        notices_.push_back(
            own_notice("The statements before the error are rolled back, except those before a COMMIT."));
      is_complete_ = true;
      return;
    default:
      return;
  }
}

bool QueryAnswer::has_room_for(size_t bytes) {
  if (bytes_ + bytes > bytes_max) return false;
  bytes_ += bytes;
  return true;
}

void QueryAnswer::describe(BytesView body) {
  constexpr size_t bytes_before_type = 6, bytes_after_type = 8;
  ByteReader in(body);
  for (size_t left = in.u16_be(); left > 0; --left) {
    const std::string_view name = wire::read_text(in);
    in.raw(bytes_before_type);
    const uint32_t type = in.u32_be();
    in.raw(bytes_after_type);
    if (in.failed()) return;
    columns_.push_back({{"name", to_utf8(name)}, {"type", common_type_name(type)}});
  }
}

void QueryAnswer::add_row(const wire::Message& message) {
  ByteReader in(message.body);
  const size_t count = in.u16_be();
  is_truncated_ =
      is_truncated_ || rows_.size() == rows_max_ || !has_room_for(message.size + (count + 1) * answer_value_bytes);
  if (is_truncated_) return;
  boost::json::array row;
  while (row.size() < count && !in.failed()) {
    const std::optional<BytesView> value = wire::read_value(in);
    row.push_back(value ? boost::json::value(to_utf8(*value)) : nullptr);
  }
  is_truncated_ = in.failed();
  if (!is_truncated_) rows_.push_back(std::move(row));
}

void QueryAnswer::complete(BytesView body) {
  constexpr size_t column_bytes = 128;
  const size_t bytes = (columns_.size() + 1) * column_bytes;
  // Its own rows may have taken the last room.
  const bool is_kept = !rows_.empty() || bytes_ + bytes <= bytes_max;
  if (is_kept) bytes_ += bytes;
  has_left_out_ |= !is_kept;
  if (is_kept)
    results_.push_back({{"columns", std::move(columns_)},
                        {"rows", std::move(rows_)},
                        {"tag", to_utf8(body.substr(0, body.find('\0')))},
                        {"truncated", is_truncated_}});
  columns_.clear();
  rows_.clear();
  is_truncated_ = false;
}

void QueryAnswer::add_notice(boost::json::object report) {
  const bool is_kept =
      has_room_for(report["message"].get_string().size() + report["hint"].get_string().size() + 8 * answer_value_bytes);
  has_left_out_ |= !is_kept;
  if (is_kept) notices_.push_back(std::move(report));
}

boost::json::object QueryAnswer::take() && {
  if (has_left_out_) notices_.push_back(own_notice("The answer is too large: results or notices are left out."));
  return {{"results", std::move(results_)}, {"notices", std::move(notices_)}, {"error", std::move(error_)}};
}

}  // namespace asterism::databases
