#include "services/streams/source/file_layout.h"

#include "engine/base/ascii.h"
#include "engine/base/contains.h"
#include "front/command/json_reader.h"
#include "front/formats/csv_form.h"
#include "front/formats/written_values.h"
#include "services/streams/source/record_decoder.h"

namespace asterism::streams {

namespace {

using FieldColumns = std::vector<std::optional<uint32_t>>;

/// Without names, fields go to the columns by position.
Result<FieldColumns> columns_of_fields(const Columns& columns, const std::vector<std::string>& names) {
  std::map<std::string, size_t> exact, caseless;
  for (size_t i = 0; i < names.size(); ++i) {
    exact.try_emplace(std::string(trimmed(names[i])), i);
    caseless.try_emplace(folded(trimmed(names[i])), i);
  }
  FieldColumns fields(names.size());
  for (uint32_t column = 0; column < columns.size(); ++column) {
    const std::string& name = columns[column].name;
    if (names.empty())
      fields.emplace_back(column);
    else if (caseless.contains(folded(name)))
      fields[exact.contains(name) ? exact[name] : caseless[folded(name)]] = column;
    else
      return fail(ErrorCode::invalid_argument,
                  "its first line does not name the column {}; check the table's header and delimiter", name);
  }
  return fields;
}

class TableOfFile final : public CsvTarget {
 public:
  explicit TableOfFile(const Entry& source)
      : columns_(source.relation->columns), source_(source.definition.source()), forms_(field_forms_of(source)) {}

  bool is_header(const std::vector<std::string>& fields) const override {
    return columns_of_fields(columns_, fields).has_value();
  }

  Fit fit_for(const std::vector<std::string>& names) const override {
    return [this,
            places = columns_of_fields(columns_, names).value_or(FieldColumns())](const std::vector<CsvField>& fields) {
      size_t count = 0;
      while (fields.size() == places.size() && count < fields.size() && fits(places[count], fields[count])) ++count;
      return count;
    };
  }

  std::string_view header_option(bool has_header) const override {
    return has_header ? "header = true" : "header = false";
  }

 private:
  bool fits(std::optional<uint32_t> column, const CsvField& field) const {
    if (!column || is_absent(source_, field)) return true;
    return parse_written(columns_[*column].type, forms_.times[*column], forms_, field.text).has_value();
  }

  const Columns& columns_;
  const proto::Source& source_;
  const FieldForms forms_;
};

/// A word for a sum, and behind it only numbers.
bool looks_like_total(const std::vector<CsvField>& fields) {
  constexpr std::string_view words[] = {"total", "totals", "grand total", "subtotal", "sum", "summe", "gesamt"};
  size_t filled = 0;
  for (const CsvField& field : fields) {
    std::string_view text = trimmed(field.text);
    if (text.empty()) continue;
    if (text.ends_with(':')) text.remove_suffix(1);
    if (filled++ == 0 ? !contains(words, folded(text.substr(0, 20)))
                      : !plain_number(text, '.') && !plain_number(text, ','))
      return false;
  }
  return filled > 1;
}

void split_lines(BytesView text, bool is_last, RecordPage& page) {
  while (!text.empty()) {
    const size_t end = text.find('\n');
    if (end == BytesView::npos && !is_last) return;
    const BytesView line = text.substr(0, end);
    if (line.find_first_not_of(" \t\r") != BytesView::npos)
      page.records.push_back({.value = Bytes(line), .offset = page.next});
    const size_t taken = std::min(text.size(), line.size() + 1);
    page.next += taken;
    text.remove_prefix(taken);
  }
}

void split_elements(BytesView text, bool is_last, RecordPage& page) {
  for (JsonReader reader(false); !text.empty(); text.remove_prefix(reader.consumed())) {
    const bool is_found = reader.take(text, is_last) != JsonReader::Found::nothing && !reader.text().empty();
    if (is_found) page.records.push_back({.value = Bytes(reader.text()), .offset = page.next});
    page.next += reader.consumed();
    if (!is_found) return;
  }
}

}  // namespace

Result<std::optional<FileLayout>> FileLayout::find(const Entry& source, BytesView sample, bool is_whole) {
  constexpr BytesView utf8_mark = "\xEF\xBB\xBF";
  const proto::Source& options = source.definition.source();
  FileLayout layout{.begin = sample.starts_with(utf8_mark) ? utf8_mark.size() : 0};
  sample.remove_prefix(layout.begin);
  if (options.format() == proto::Source::JSON) {
    layout.has_elements = !is_json_lines(sample);
    return layout;
  }
  CsvChoices choices{.dialect = dialect_of(options), .delimiter_said = !options.finds_delimiter()};
  if (!options.finds_header()) choices.header = options.has_header();
  const auto found = find_csv_form(sample, is_whole, TableOfFile(source), choices);
  if (!found) return fail(ErrorCode::invalid_argument, "line {}", found.error().message);
  if (!*found) return std::nullopt;
  const CsvForm& form = **found;
  layout.begin += form.begin;
  layout.has_header = form.names_line != 0;
  layout.dialect = form.dialect;
  TRY(layout.fields, columns_of_fields(source.relation->columns, form.names));
  return layout;
}

void FileLayout::split(const Entry& source, BytesView text, bool is_last, RecordPage& page) const {
  const proto::Source& options = source.definition.source();
  if (options.format() == proto::Source::JSON)
    return (has_elements ? split_elements : split_lines)(text, is_last, page);
  page.dialect = dialect;
  page.fields = fields;
  const bool seeks_total = has_header && !options.has_footer();
  bool may_be_footer = false;
  Bytes scratch(text);  // the reader changes it
  CsvReader reader(dialect);
  for (size_t at = 0; at < text.size(); at += reader.consumed()) {
    const CsvReader::Found found = reader.take(scratch.data() + at, scratch.size() - at, is_last);
    if (found != CsvReader::Found::nothing)
      page.records.push_back({.value = Bytes(text.substr(at, reader.consumed())), .offset = page.next});
    page.next += reader.consumed();
    if (found == CsvReader::Found::nothing) break;
    const bool is_record = found == CsvReader::Found::record;
    may_be_footer = options.footer() || (seeks_total && is_record && looks_like_total(reader.fields()));
    if (!is_record || reader.fields().size() != fields.size()) continue;
    for (size_t i = 0; i < fields.size(); ++i)
      if (fields[i]) page.evidence.add(source.relation->columns[*fields[i]].type, reader.fields()[i].text);
  }
  if (!may_be_footer) return;
  if (!is_last) page.next = page.records.back().offset;
  if (is_last && !options.footer())
    page.total = page.records.back().offset;
  else
    page.records.pop_back();
}

}  // namespace asterism::streams
