#include "front/command/output.h"

#include <boost/json/serialize.hpp>

#include <algorithm>
#include <array>

#include "engine/runtime/real/process.h"

namespace asterism {

void JsonLine::key(std::string_view name) {
  if (body_.size() > 1) body_ += ',';
  body_ += boost::json::serialize(boost::json::string_view(name)) + ":";
}

JsonLine& JsonLine::text(std::string_view name, std::string_view value) {
  return raw(name, boost::json::serialize(boost::json::string_view(value)));
}
JsonLine& JsonLine::number(std::string_view name, int64_t value) { return raw(name, std::to_string(value)); }
JsonLine& JsonLine::boolean(std::string_view name, bool value) { return raw(name, value ? "true" : "false"); }
JsonLine& JsonLine::raw(std::string_view name, std::string_view value) {
  key(name);
  body_ += value;
  return *this;
}

std::string node_json(const NodeConfig& config, int pid) {
  JsonLine line;
  line.text("name", config.name).number("pid", pid).text("address", config.address).number("http", config.http_port);
  for (const auto& [service, port] : all_ports()) {
    const uint16_t number = config.service_address(port.name).port;
    line.raw(port.name, number != 0 ? std::to_string(number) : "null");
  }
  if (config.place.is_witness) line.boolean("witness", true);
  return line.text("datacenter", config.place.datacenter).number("cores", config.cores).str();
}

// The reader may have closed the pipe, which is no reason to fail.
static void print(int descriptor, const std::string& line) { (void)write_descriptor(descriptor, line + "\n"); }

void print_line(std::string_view line) { print(1, std::string(line)); }
std::string as_typed(std::string text) {
  static constexpr std::string_view name = "asterism ";
  const auto called = environment("ASTERISM_COMMAND");
  if (!called || called->empty()) return text;
  for (size_t at = text.find(name); at != std::string::npos; at = text.find(name, at + 1)) {
    const std::string_view rest = std::string_view(text).substr(at + name.size());
    const bool begins = at == 0 || text[at - 1] == ' ' || text[at - 1] == '\n';
    const bool is_command = std::ranges::any_of(
        std::array<std::string_view, 8>{"up", "down", "node", "cql", "import", "export", "user", "context"},
        [&](std::string_view word) { return rest.starts_with(word); });
    if (!begins || !is_command) continue;
    text.replace(at, name.size() - 1, *called);
    at += called->size();
  }
  return text;
}

void print_error(std::string_view message) { print(2, "asterism: " + as_typed(printable_paragraph(message))); }

bool use_colours() { return is_terminal(1) && !environment("NO_COLOR"); }
static std::string styled(std::string_view text, int style) {
  return use_colours() ? fmt::format("\x1b[{}m{}\x1b[0m", style, text) : std::string(text);
}
std::string bold(std::string_view text) { return styled(text, 1); }
std::string dim(std::string_view text) { return styled(text, 2); }
std::string coloured(std::string_view text, Colour colour) { return styled(text, static_cast<int>(colour)); }

std::string size_text(uint64_t bytes) {
  constexpr const char* units[] = {"B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"};
  size_t unit = 0;
  double value = static_cast<double>(bytes);
  for (; value >= 1023.5 && unit + 1 < std::size(units); ++unit) value /= 1024;
  return unit > 0 && value < 9.95 ? fmt::format("{:.1f} {}", value, units[unit])
                                  : fmt::format("{:.0f} {}", value, units[unit]);
}

}  // namespace asterism
