#include "services/swarms/cli/options.h"

#include <boost/json.hpp>

#include "engine/runtime/real/files.h"
#include "front/command/output.h"

namespace asterism {

/// Writes the .torrent file if one is wanted. Returns what `--json` prints.
static Result<JsonLine> save_torrent(const TorrentArguments& arguments, const swarms::Metainfo& metainfo) {
  if (const std::string& path = arguments.output; !path.empty()) {
    const Bytes file = metainfo.encode();
    if (file_exists(path) && read_file(path, swarms::Metainfo::bytes_max).value_or("") != file)
      return fail(ErrorCode::already_exists, "{} exists: remove it, or choose another with --output", printable(path));
    TRY_STATUS(write_file(path, file));
  }
  uint64_t bytes = 0;
  for (const swarms::TorrentFile& file : metainfo.files) bytes += file.bytes;
  JsonLine line;
  line.text("magnet", metainfo.link.to_string()).text("hash", to_hex(metainfo.link.id()));
  line.text("name", metainfo.link.name).number("bytes", static_cast<int64_t>(bytes));
  line.number("files", static_cast<int64_t>(metainfo.files.size())).number("pieces", metainfo.pieces());
  if (!arguments.output.empty()) line.text("file", arguments.output);
  return line;
}

Status announce_torrent(const TorrentArguments& arguments, const swarms::Metainfo& metainfo) {
  TRY(const JsonLine line, save_torrent(arguments, metainfo));
  print_line(arguments.json ? line.str() : metainfo.link.to_string());
  return {};
}

Status print_torrent(const TorrentArguments& arguments, const swarms::Metainfo& metainfo) {
  TRY(JsonLine line, save_torrent(arguments, metainfo));
  for (const std::string& note : metainfo.notes) print_error(printable(note));
  if (arguments.json) {
    boost::json::array paths;
    for (const swarms::TorrentFile& file : metainfo.files)
      paths.push_back({{"path", file.path}, {"bytes", file.bytes}});
    print_line(line.raw("paths", boost::json::serialize(paths)).str());
    return {};
  }
  print_line(metainfo.link.to_string());
  for (const swarms::TorrentFile& file : metainfo.files)
    print_line(fmt::format("{:>10}  {}", byte_words(file.bytes), printable(file.path)));
  return {};
}

void show_hashing(ProgressBar& bar, swarms::MakeProgress progress) {
  bar.show(progress.bytes > 0 ? static_cast<double>(progress.hashed) / static_cast<double>(progress.bytes) : -1,
           fmt::format("hashing: {} of {}", byte_words(progress.hashed), byte_words(progress.bytes)));
}

void print_fetched(const TorrentArguments& arguments, const std::string& hash, const std::string& path,
                   uint64_t bytes) {
  const char* const part = arguments.only.empty() ? "" : "the chosen part of ";
  print_line(arguments.json
                 ? JsonLine().text("hash", hash).text("path", path).number("bytes", static_cast<int64_t>(bytes)).str()
                 : fmt::format("{}{} is complete: {}", part, printable(path), byte_words(bytes)));
}

}  // namespace asterism
