#include "services/jobs/records/record_reader.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <boost/json/serialize.hpp>

#include "engine/base/ascii.h"
#include "services/jobs/records/lines.h"

namespace asterism::jobs {
namespace {

template <class... Args>
auto wrong_record(fmt::format_string<Args...> format, Args&&... args) {
  return fail(ErrorCode::invalid_argument, format, std::forward<Args>(args)...);
}

std::string listed_names(const ColumnNames& names) { return excerpt(fmt::to_string(fmt::join(names, ", "))); }

std::string plain_name(BytesView name) {
  while (name.starts_with(' ')) name.remove_prefix(1);
  while (name.ends_with(' ')) name.remove_suffix(1);
  return folded(name);
}

/// The positions with exactly this name, or else those that differ from it in case and surrounding spaces.
std::vector<size_t> positions_named(const ColumnNames& names, const std::string& name) {
  std::vector<size_t> exact, similar;
  const std::string plain = plain_name(name);
  for (size_t i = 0; i < names.size(); ++i)
    if (plain_name(names[i]) == plain) (names[i] == name ? exact : similar).push_back(i);
  return exact.empty() ? similar : exact;
}

/// "a.b" is that member, or else the member b of a. Null if there is none.
const boost::json::value* member_at(const boost::json::value& value, std::string_view path) {
  const boost::json::object* object = value.if_object();
  if (object == nullptr) return nullptr;
  if (const boost::json::value* whole = object->if_contains(path)) return whole;
  const size_t dot = path.find('.');
  const boost::json::value* outer = dot == BytesView::npos ? nullptr : object->if_contains(path.substr(0, dot));
  return outer != nullptr ? member_at(*outer, path.substr(dot + 1)) : nullptr;
}

void skip_csv_lines(BytesView& text, uint64_t lines) {
  for (; lines > 0; --lines) {
    text.remove_prefix(text.find_first_of("\r\n"));
    text.remove_prefix(text.starts_with("\r\n") ? 2 : 1);
  }
}

}  // namespace

RecordReader::RecordReader(std::shared_ptr<const Spec> spec, Origin origin)
    : spec_(std::move(spec)), origin_(std::move(origin)), csv_(spec_->dialect) {}

Result<ColumnNames> RecordReader::first_record(const Spec& spec, BytesView lines) {
  RecordReader reader(std::make_shared<Spec>(spec), {});
  reader.feed(Bytes(lines), true);
  TRY(const bool found, spec.is_csv() ? reader.take_csv_record() : reader.take_plain_line());
  return found ? ColumnNames(reader.record_.fields.begin(), reader.record_.fields.end()) : ColumnNames();
}

void RecordReader::feed(Bytes lines, bool last) {
  text_ = at_ == text_.size() ? std::move(lines) : text_.substr(at_) + lines;
  if (spec_->is_csv()) unquoted_ = text_;
  at_ = 0;
  last_ = last;
}

const std::vector<Column>& RecordReader::keys() const {
  return spec_->builtin == Builtin::join && origin_.input == 1 ? spec_->right_keys : spec_->keys;
}

Result<const InputRecord*> RecordReader::next() {
  while (true) {
    const Result<bool> found = spec_->is_csv() ? take_csv_record() : take_plain_line();
    if (found && !*found) break;
    if (found && record_.text.size() > line_bytes_max)
      return fail(ErrorCode::too_large, "a record is longer than {} bytes: is a quote not closed?", line_bytes_max);
    const bool is_header = origin_.starts_with_header && !begun_;
    if (!found && is_header) return fail(found.error());
    if (found && !spec_->json && !std::exchange(begun_, true)) {
      if (is_header) origin_.names.assign(record_.fields.begin(), record_.fields.end());
      TRY_STATUS(check_separator());
      TRY_STATUS(find_columns());
      if (is_header) continue;
    }
    ++records_;
    const Status picked = !found ? fail(found.error()) : spec_->json ? pick_members() : pick_fields();
    if (picked && !(spec_->skip_bad_lines && has_null_row_key())) return &record_;
    if (!spec_->skip_bad_lines)
      return wrong_record("{} (-skip-bad-lines leaves such lines out)", picked.error().message);
    ++skipped_;
  }
  if (!last_ || at_ == text_.size()) return nullptr;
  line_ = csv_.line();
  return wrong_record(
      "a line break within quotes lies where the file is divided among tasks: "
      "-D mapreduce.input.fileinputformat.split.maxsize with the file's size gives it to one task");
}

/// A table refuses such a row, which would fail each run of a schedule.
bool RecordReader::has_null_row_key() const {
  return spec_->has_totals() && spec_->output.kind == Place::Kind::table &&
         std::ranges::any_of(record_.keys, &BytesView::empty);
}

Result<bool> RecordReader::take_plain_line() {
  // Only a sort of plain text keeps empty lines.
  const bool keeps_empty = spec_->builtin == Builtin::sort && spec_->keys.empty();
  do {
    if (at_ == text_.size()) return false;
    BytesView rest = BytesView(text_).substr(at_);
    record_.text = take_line(rest);
    at_ = text_.size() - rest.size();
    ++line_;
  } while (spec_->json ? record_.text.find_first_not_of(" \t") == BytesView::npos
                       : record_.text.empty() && !keeps_empty);
  record_.fields.clear();
  for (size_t from = 0; !spec_->json && from <= record_.text.size(); from += record_.fields.back().size() + 1)
    record_.fields.push_back(record_.text.substr(from, record_.text.find('\t', from) - from));
  return true;
}

Result<bool> RecordReader::take_csv_record() {
  const uint64_t first_line = csv_.next_line();
  // A quote that is open at a cut is no bad line: it stays behind, and next() reports it.
  const CsvReader::Found found = csv_.take(unquoted_.data() + at_, unquoted_.size() - at_, last_ && !origin_.cut);
  BytesView text = BytesView(text_).substr(at_, csv_.consumed());
  at_ += csv_.consumed();
  if (found == CsvReader::Found::nothing) return false;
  if (found == CsvReader::Found::bad) {
    line_ = csv_.error().line;
    return wrong_record("{}", csv_.error().reason);
  }
  line_ = csv_.line();
  skip_csv_lines(text, line_ - first_line);
  if (text.ends_with('\n')) text.remove_suffix(1);
  if (text.ends_with('\r')) text.remove_suffix(1);
  record_.text = text;
  record_.fields.clear();
  for (const CsvField& field : csv_.fields()) record_.fields.push_back(field.text);
  return true;
}

/// Without this check of the first record, each whole line would be a key.
Status RecordReader::check_separator() const {
  const bool expects_columns = spec_->is_csv() || (origin_.starts_with_header && !keys().empty());
  const bool is_quoted = record_.text.starts_with('"') && record_.text.ends_with('"');
  const size_t other = record_.text.find_first_of(",;|\t");
  if (!expects_columns || record_.fields.size() > 1 || is_quoted || other == BytesView::npos) return {};
  const char separator = record_.text[other];
  return wrong_record("{} is one field: {}", excerpt(record_.text),
                      separator == '\t' ? "without -separator, tabs separate fields"
                                        : fmt::format("-separator '{}' divides it", separator));
}

Status RecordReader::find_columns() {
  const ColumnNames &names = origin_.names, &first = origin_.first_names;
  // These jobs write whole records, whose columns must be the same throughout.
  for (size_t i = 0; !spec_->has_totals() && i < std::min(names.size(), first.size()); ++i)
    if (plain_name(names[i]) != plain_name(first[i]) && !positions_named(first, names[i]).empty())
      return wrong_record("the columns {} are in another order than those of the first file, {}", listed_names(names),
                          listed_names(first));
  for (const Column& column : keys()) {
    TRY(positions_.emplace_back(), position_of(column));
  }
  if (spec_->has_values()) {
    TRY(positions_.emplace_back(), position_of(spec_->value));
  }
  return {};
}

Result<size_t> RecordReader::position_of(const Column& column) const {
  const ColumnNames &names = origin_.names, &first = origin_.first_names;
  if (column.number == 0) {
    const std::vector<size_t> found = positions_named(names, column.name);
    if (found.size() == 1) return found[0];
    if (names.empty()) return wrong_record("the input has no names of columns, so {} must be a number", column.name);
    return wrong_record("there is {} column {} among {}", found.empty() ? "no" : "more than one", column.name,
                        listed_names(names));
  }
  const size_t position = column.number - 1;
  if (names.empty() || position >= first.size()) return position;
  const std::vector<size_t> found = positions_named(names, first[position]);
  if (found.size() == 1) return found[0];
  const bool is_renamed = position < names.size() && positions_named(first, names[position]).empty();
  if (is_renamed || std::ranges::count(found, position) > 0) return position;
  return wrong_record("column {} is {} in the first file, and is not among {}", column.number, excerpt(first[position]),
                      listed_names(names));
}

Status RecordReader::pick_fields() {
  const std::vector<BytesView>& fields = record_.fields;
  // Some programs end each line with a separator.
  for (size_t i = origin_.names.size(); i > 0 && i < fields.size(); ++i)
    if (!fields[i].empty())
      return wrong_record("{} has {} fields, and the header has {}", excerpt(record_.text), fields.size(),
                          origin_.names.size());
  record_.keys.clear();
  for (const size_t position : positions_) {
    if (position >= fields.size())
      return wrong_record("{} has no field {}: is -separator right?", excerpt(record_.text), position + 1);
    if (record_.keys.size() == keys().size()) return take_value(fields[position]);
    record_.keys.push_back(fields[position]);
  }
  return {};
}

Status RecordReader::pick_members() {
  const boost::json::value* object = json_.parse(record_.text);
  if (object == nullptr) return wrong_record("{} is no JSON: {}", excerpt(record_.text), json_.error());
  if (!object->is_object()) return wrong_record("{} is no object", excerpt(record_.text));
  const auto text_of = [&](const Column& column) -> Result<Bytes> {
    const boost::json::value* member = member_at(*object, column.name);
    if (member == nullptr) return wrong_record("{} has no member {}", excerpt(record_.text), column.name);
    if (member->is_null()) return Bytes();
    if (member->is_structured())
      return wrong_record("{} is an array or object in {}", column.name, excerpt(record_.text));
    if (!member->is_string()) return boost::json::serialize(*member);
    const BytesView text = member->get_string();
    return Bytes(text.substr(text.starts_with(JsonParser::number_mark) ? 1 : 0));
  };
  members_.clear();
  for (const Column& column : keys()) {
    TRY(members_.emplace_back(), text_of(column));
  }
  record_.keys.assign(members_.begin(), members_.end());
  if (!spec_->has_values()) return {};
  TRY(const Bytes value, text_of(spec_->value));
  return take_value(value);
}

Status RecordReader::take_value(BytesView text) {
  record_.value = Decimal::parse(text);
  if (record_.value || text.find_first_not_of(' ') == BytesView::npos) return {};
  const bool may_be_header = records_ == 1 && !origin_.continues && origin_.names.empty() && !spec_->json;
  return wrong_record("{} is no number such as -12.5 or 1e-05, with up to {} digits before its point{}", excerpt(text),
                      Decimal::whole_digits_max, may_be_header ? "; -header leaves out a first line of names" : "");
}

}  // namespace asterism::jobs
