#include "front/command/table_text.h"

#include <fmt/format.h>
#include <utf8proc.h>

#include <algorithm>

#include "engine/base/utf8.h"
#include "front/command/printable.h"

namespace asterism {
namespace {

constexpr int bold_style = 1, dim_style = 2;

}  // namespace

size_t text_width(std::string_view utf8) {
  size_t width = 0;
  while (!utf8.empty()) {
    const int32_t code_point = take_code_point(utf8).value;
    // Control characters and invalid bytes count as one column too.
    width += code_point < 0x300 ? 1 : utf8proc_charwidth(code_point);
  }
  return width;
}

TableText::TableText(std::vector<Column> columns, bool colours) : columns_(std::move(columns)), colours_(colours) {
  for (Column& column : columns_) {
    column.name = printable(column.name);
    widths_.push_back(text_width(column.name));
  }
}

void TableText::measure(const std::vector<std::vector<TableCell>>& rows) {
  for (const auto& row : rows)
    for (size_t i = 0; i < row.size(); ++i) widths_[i] = std::max(widths_[i], text_width(row[i].text));
}

size_t TableText::width() const {
  size_t all = 0;
  for (size_t width : widths_) all += width + 3;
  return all == 0 ? 0 : all - 1;
}

std::string TableText::styled(std::string_view text, int style) const {
  return colours_ && style != 0 ? fmt::format("\x1b[{}m{}\x1b[0m", style, text) : std::string(text);
}

std::string TableText::padded(const std::string& text, size_t width, bool right, int style) const {
  const size_t own = text_width(text);
  const std::string blank(width > own ? width - own : 0, ' ');
  return right ? blank + styled(text, style) : styled(text, style) + blank;
}

std::string TableText::header() const {
  std::string names, line;
  for (size_t i = 0; i < columns_.size(); ++i) {
    names += (i == 0 ? " " : " | ") + padded(columns_[i].name, widths_[i], columns_[i].right, bold_style);
    line += (i == 0 ? "" : "+") + std::string(widths_[i] + 2, '-');
  }
  return names + "\n" + line;
}

std::string TableText::row(const std::vector<TableCell>& cells) const {
  std::string line;
  for (size_t i = 0; i < cells.size(); ++i)
    line +=
        (i == 0 ? " " : " | ") + padded(cells[i].text, widths_[i], columns_[i].right, cells[i].null ? dim_style : 0);
  while (line.ends_with(' ')) line.pop_back();
  return line;
}

std::string TableText::expanded(const std::vector<TableCell>& cells, uint64_t number) const {
  size_t names = 0, values = 0;
  for (size_t i = 0; i < cells.size(); ++i) {
    names = std::max(names, text_width(columns_[i].name));
    values = std::max(values, text_width(cells[i].text));
  }
  std::string text = fmt::format("@ Row {}\n", number) + std::string(names + 2, '-') + "+" +
                     std::string(std::min<size_t>(values + 2, 60), '-');
  for (size_t i = 0; i < cells.size(); ++i)
    text += "\n " + padded(columns_[i].name, names, false, bold_style) + " | " +
            styled(cells[i].text, cells[i].null ? dim_style : 0);
  return text;
}

}  // namespace asterism
