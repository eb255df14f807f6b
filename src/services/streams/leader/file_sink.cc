#include "services/streams/leader/file_sink.h"

#include "services/streams/flow/topic_sink.h"

namespace asterism::streams {

namespace {

constexpr int64_t file_span_us = 600'000'000;
constexpr uint64_t file_bytes_wanted = 64 << 20;

bool fits_file(const proto::Outgoing& entry, const proto::SinkState& state) {
  return state.file_bytes() < file_bytes_wanted && entry.time_us() / file_span_us == state.file_span();
}

std::string path_in(const proto::Sink& sink, std::string_view name) {
  return fmt::format("{}{}{}", sink.directory(), sink.directory().ends_with('/') ? "" : "/", name);
}

std::string path_of_file(const proto::Sink& sink, const proto::SinkState& state) {
  return path_in(sink, fmt::format("part-{:08}-{:016x}.json", state.file(), writer_in_use(sink, state)));
}

/// None if there is no such file.
Task<Result<std::optional<uint64_t>>> size_of_file(FileAccess& files, std::string user, std::string path) {
  const Result<FileAccess::Info> info = co_await files.find(std::move(user), std::move(path));
  if (info) co_return info->bytes;
  if (info.error().code == ErrorCode::not_found) co_return std::nullopt;
  co_return fail(info.error());
}

/// It never replaces one, which a later leader may have written.
Task<Status> create_whole(FileAccess& files, std::string user, std::string aside, std::string path, Bytes bytes) {
  CO_TRY(const auto writer, co_await files.create(user, aside, {}));
  Status done = co_await writer->write(std::move(bytes));
  if (done) done = co_await writer->close();
  if (done) done = co_await files.rename(user, aside, std::move(path), false);
  if (!done) (void)co_await files.remove(user, aside);
  co_return done;
}

}  // namespace

Task<Result<size_t>> write_to_files(FileAccess& files, Random& random, const proto::Definition& view,
                                    std::span<const proto::Outgoing> entries, proto::SinkState& state) {
  const proto::Sink& sink = view.sink();
  CO_TRY(std::optional<uint64_t> size, co_await size_of_file(files, view.owner(), path_of_file(sink, state)));
  // Somebody may have taken the file away.
  if (state.file_bytes() > 0 && (!fits_file(entries[0], state) || size < state.file_bytes())) {
    state.set_file(state.file() + 1);
    state.set_file_bytes(0);
    CO_TRY(size, co_await size_of_file(files, view.owner(), path_of_file(sink, state)));
  }
  const uint64_t offset = state.file_bytes();
  if (offset == 0) state.set_file_span(entries[0].time_us() / file_span_us);
  Bytes lines;
  for (const proto::Outgoing& entry : entries) {
    if (!fits_file(entry, state)) break;
    for (const proto::Outgoing::Record& record : entry.records()) lines.append(record.value()) += '\n';
    state.set_file_bytes(offset + lines.size());
    pass_entry(entry, state);
  }
  const size_t bytes = lines.size();
  const std::string path = path_of_file(sink, state);
  const std::string aside = path_in(sink, fmt::format(".part-{:016x}", random.next()));
  if (size)
    CO_TRY_STATUS(co_await files.write_at(view.owner(), path, offset, std::move(lines)));
  else
    CO_TRY_STATUS(co_await create_whole(files, view.owner(), aside, path, std::move(lines)));
  co_return bytes;
}

}  // namespace asterism::streams
