#include "cli/torrent/options.h"

#include "cli/ask_nodes.h"
#include "cli/output.h"
#include "runtime/real/files.h"

namespace asterism {

Status announce_torrent(const TorrentArguments& arguments, const swarm::Metainfo& metainfo) {
  if (const std::string& path = arguments.output; !path.empty()) {
    const Bytes file = metainfo.encode();
    if (file_exists(path) && read_file(path, swarm::Metainfo::bytes_max).value_or("") != file)
      return fail(ErrorCode::already_exists, "{} exists: remove it, or choose another with --output", printable(path));
    TRY_STATUS(write_file(path, file));
  }
  uint64_t bytes = 0;
  for (const swarm::TorrentFile& file : metainfo.files) bytes += file.bytes;
  JsonLine line;
  line.text("magnet", metainfo.link.to_string()).text("hash", to_hex(metainfo.link.id()));
  line.text("name", metainfo.link.name).number("bytes", static_cast<int64_t>(bytes));
  line.number("files", static_cast<int64_t>(metainfo.files.size())).number("pieces", metainfo.pieces());
  if (!arguments.output.empty()) line.text("file", arguments.output);
  print_line(arguments.json ? line.str() : metainfo.link.to_string());
  return {};
}

void show_fetch_progress(ProgressBar& bar, const boost::json::object& torrent) {
  const int64_t bytes = integer_member(torrent, "bytes"), done = integer_member(torrent, "done");
  bar.show(bytes > 0 ? static_cast<double>(done) / static_cast<double>(bytes) : -1,
           fmt::format("{}: {} of {}, {}/s, {} {}", text_member(torrent, "state"), byte_words(done), byte_words(bytes),
                       byte_words(integer_member(torrent, "download_rate")),
                       plural(integer_member(torrent, "connections"), "peer"), text_member(torrent, "problem")));
}

void show_hashing(ProgressBar& bar, swarm::MakeProgress progress) {
  bar.show(progress.bytes > 0 ? static_cast<double>(progress.hashed) / static_cast<double>(progress.bytes) : -1,
           fmt::format("hashing: {} of {}", byte_words(progress.hashed), byte_words(progress.bytes)));
}

void print_fetched(const TorrentArguments& arguments, const std::string& hash, const std::string& path,
                   uint64_t bytes) {
  print_line(arguments.json
                 ? JsonLine().text("hash", hash).text("path", path).number("bytes", static_cast<int64_t>(bytes)).str()
                 : fmt::format("{} is complete: {}", printable(path), byte_words(bytes)));
}

}  // namespace asterism
