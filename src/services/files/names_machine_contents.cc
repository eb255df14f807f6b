// Changes to the contents of files, and writers' leases.
#include <ranges>

#include "services/files/files.h"
#include "services/files/names_machine.h"

namespace asterism {

namespace {

/// Of a directory: what is made in it belongs to its group.
constexpr uint16_t set_group_id = 02000;

std::string parent_of(const std::string& path) {
  const size_t slash = path.rfind('/');
  return slash == 0 || slash == std::string::npos ? "/" : path.substr(0, slash);
}

/// Whether it lies in the entry as a whole, and can be read there.
bool is_small(const Names::Content& content) {
  return !content.has_pieces() && !content.has_encrypted_bytes() && content.bytes() <= Names::small_bytes_max;
}

}  // namespace

Names::Caller as_administrator(Names::Caller caller) {
  caller.administrator = true;
  return caller;
}

Result<NamesMachine::Answer> NamesMachine::make(const Names::Caller& caller, const Step& step) {
  const std::string& path = step.path();
  const auto& wanted = step.make();
  const auto kind = static_cast<Names::Kind>(wanted.kind());
  const auto mode = static_cast<uint16_t>(wanted.mode());
  if (std::max(wanted.owner().size(), wanted.group().size()) > Names::principal_bytes_max)
    return fail(ErrorCode::too_large, "{}: an owner or group has at most {} bytes", path, Names::principal_bytes_max);
  if (!caller.administrator && (!wanted.group().empty() || (!wanted.owner().empty() && wanted.owner() != caller.user)))
    return fail(ErrorCode::unauthorized, "{}: only administrators make files for others", path);
  TRY(const Names::Entry directory, names_.find(as_administrator(caller), parent_of(path)));
  const uint16_t passed_on = directory.mode & set_group_id;
  if (kind == Names::Kind::directory) {
    TRY_STATUS(names_.make_directory(caller, path, mode | passed_on, false));
  } else {
    TRY(std::ignore, names_.make_file(caller, path, mode, Content::of(wanted.target()), kind, wanted.device()));
  }
  const Names::Caller owner = as_administrator(caller);
  if (!wanted.owner().empty() || !wanted.group().empty())
    TRY_STATUS(names_.set_owner(owner, path, wanted.owner(), passed_on != 0 ? "" : wanted.group()));
  Answer answer;
  TRY(const Names::Entry made, names_.find(owner, path));
  to_proto(made, *answer.add_entries());
  return answer;
}

/// Applies a `Create` whose path exists.
Result<Names::Entry> NamesMachine::create_over(const Names::Caller& caller, const Step& step) {
  const std::string& path = step.path();
  const auto& wanted = step.create();
  TRY(const Names::Entry found, names_.find(caller, path));
  // Steps of earlier formats keep the entry of a replaced file.
  const bool as_hdfs = caller.format >= Names::blocks_format;
  if (as_hdfs && !wanted.replace()) TRY_STATUS(check_unwritten(found.id, path, caller.now));
  if (found.kind == Names::Kind::directory || !wanted.replace())
    return fail(ErrorCode::already_exists, "{} exists already", path);
  if (as_hdfs) return names_.replace_file(caller, path, static_cast<uint16_t>(wanted.mode()));
  TRY_STATUS(check_unwritten(found.id, path, caller.now));
  TRY_STATUS(names_.write(caller, path, {}));
  return names_.find(as_administrator(caller), path);
}

Result<NamesMachine::Answer> NamesMachine::create(const Names::Caller& caller, const Step& step) {
  std::string path = step.path();
  const auto& wanted = step.create();
  const bool as_hdfs = caller.format >= Names::blocks_format;
  const auto make = [&] { return names_.make_file(caller, path, static_cast<uint16_t>(wanted.mode()), {}); };
  Result<Names::Entry> file = make();
  if (!file && file.error().code == ErrorCode::already_exists) {
    file = create_over(caller, step);
    if (file && as_hdfs) path = Names::path_by_id(file->id);  // the given one may have had the id of the replaced file
  } else if (!file && file.error().code == ErrorCode::not_found && wanted.parents()) {
    TRY_STATUS(names_.make_directory(caller, parent_of(path), 0755, true));
    file = make();
  }
  TRY(Names::Entry made, std::move(file));

  const bool sets_copies = wanted.copies() != 0;
  const bool sets_blocks = as_hdfs && wanted.block_bytes() != 0 && wanted.block_bytes() != Names::usual_block_bytes;
  if (sets_copies || sets_blocks) {
    const Names::Caller owner = as_administrator(caller);
    if (sets_copies) TRY_STATUS(names_.set_copies(owner, path, static_cast<uint8_t>(wanted.copies())));
    if (sets_blocks) TRY_STATUS(names_.set_block_bytes(owner, path, wanted.block_bytes()));
    TRY(made, names_.find(owner, path));
  }
  TRY_STATUS(put_lease(made.id, wanted.writer(), caller.now));
  Answer answer;
  to_proto(made, *answer.add_entries());
  if (wanted.tells_writer()) answer.mutable_entries(0)->set_writer(wanted.writer());
  return answer;
}

Result<NamesMachine::Answer> NamesMachine::append(const Names::Caller& caller, const Step& step) {
  const std::string& path = step.path();
  TRY_STATUS(names_.check_access(caller, path, 2));
  const Names::Caller writer = as_administrator(caller);
  TRY(const Names::Content content, names_.read(writer, path));
  TRY(const Names::Entry entry, names_.find(writer, path));
  TRY_STATUS(take_lease(entry.id, step.append().writer(), path, caller.now));
  Answer answer;
  to_proto(entry, *answer.add_entries());
  if (step.append().tells_writer()) answer.mutable_entries(0)->set_writer(step.append().writer());
  if (is_small(content))
    answer.set_small(content.data());
  else if (step.append().with_tail() && content.extents().back().nonce.empty())
    answer.set_small(content.extents().back().data);
  return answer;
}

Result<NamesMachine::Answer> NamesMachine::write(const Names::Caller& caller, const Step& step) {
  std::string path = step.path();
  const auto& written = step.write();
  TRY(const auto lease, leases_.find(written.file()));
  if (!lease || lease->writer != written.writer())
    return fail(ErrorCode::closed, "{} was taken over by another writer, or removed", path);
  const Names::Caller writer = as_administrator(caller);
  auto file = names_.read_file(writer, path);
  if ((!file || file->entry.id != written.file()) && caller.format >= Names::blocks_format) {
    path = Names::path_by_id(written.file());  // the writer follows a renamed file
    file = names_.read_file(writer, path);
    if (!file || file->entry.links == 0)
      return fail(ErrorCode::closed, "{} was removed or replaced while it was written", step.path());
  }
  if (!file || file->entry.id != written.file())
    return fail(ErrorCode::closed, "{} was removed or renamed while it was written", path);

  if (written.has_small() || written.pieces_size() > 0) {
    Names::Content& content = file->content;
    if (written.has_offset()) {
      if (file->entry.bytes != written.file_bytes())
        return fail(ErrorCode::closed, "{} was changed by another client after the writer's lease expired", path);
      content.resize(written.offset());
      content.append({.bytes = written.small().size(), .data = written.small()});
    } else if (is_small(content)) {
      content = Content::of(written.small());
    }
    for (const auto& piece : written.pieces()) content.append({.bytes = piece.bytes(), .piece = piece.id()});
    TRY_STATUS(names_.write(writer, path, content));
    for (const auto& piece : written.pieces()) TRY_STATUS(put_place(caller, path, piece));
  }
  TRY_STATUS(written.close() ? leases_.remove(written.file())
                             : put_lease(written.file(), written.writer(), caller.now));
  return Answer();
}

Status NamesMachine::put_place(const Names::Caller& caller, const std::string& path, files::proto::Piece piece) {
  TRY(const bool wants_coding, names_.wants_coding(as_administrator(caller), path));
  piece.set_wants_coding(wants_coding);
  return piece_records_.put_place(piece);
}

Status NamesMachine::truncate(const Names::Caller& caller, const std::string& path, uint64_t bytes) {
  TRY_STATUS(names_.check_access(caller, path, 2));
  const Names::Caller writer = as_administrator(caller);
  TRY(const Names::Entry entry, names_.find(writer, path));
  TRY(Names::Content content, names_.read(writer, path));
  if (bytes > entry.bytes)
    return fail(ErrorCode::invalid_argument, "{} has {} bytes, and cannot be cut to {}", path, entry.bytes, bytes);
  TRY_STATUS(check_unwritten(entry.id, path, caller.now));
  content.resize(bytes);
  return names_.write(caller, path, content);
}

/// The owner may, whatever the mode says: it was checked when the file was opened.
Result<NamesMachine::Answer> NamesMachine::edit(const Names::Caller& caller, const Step& step) {
  const std::string& path = step.path();
  const auto& edit = step.edit();
  TRY(const Names::Entry before, names_.find(caller, path));
  if (before.owner != caller.user) TRY_STATUS(names_.check_access(caller, path, 2));
  TRY_STATUS(check_unwritten(before.id, path, caller.now));
  if (edit.has_version() && edit.version() != before.version)
    return fail(ErrorCode::closed, "{} was changed meanwhile", path);

  Names::Caller writer = as_administrator(caller);
  TRY(Names::Content content, names_.read(writer, path));
  if (edit.has_length()) content.resize(edit.length());
  TRY(auto placed, place(edit, path));
  if (edit.append() && placed.size() == 1) placed.front().offset = content.bytes();
  content.write(placed);
  TRY_STATUS(names_.write(writer, path, content));
  if (edit.has_piece()) TRY_STATUS(put_place(caller, path, edit.piece()));
  TRY(const Names::Entry after, names_.find(writer, path));
  Answer answer;
  to_proto(after, *answer.add_entries());
  answer.set_extents(static_cast<uint32_t>(content.extents().size()));
  answer.set_data_bytes(is_small(content) ? 0 : content.data_bytes());
  return answer;
}

Status NamesMachine::concatenate(const Names::Caller& caller, const Step& step) {
  const std::vector<std::string> sources(step.concatenate().sources().begin(), step.concatenate().sources().end());
  TRY(const Names::Entry target, names_.find(caller, step.path()));
  TRY_STATUS(check_unwritten(target.id, step.path(), caller.now));
  for (const std::string& path : sources | std::views::take(Names::concatenated_max)) {
    TRY(const Names::Entry source, names_.find(caller, path));
    TRY_STATUS(check_unwritten(source.id, path, caller.now));
  }
  TRY_STATUS(names_.concatenate(caller, step.path(), sources));
  return set_copies(as_administrator(caller), step.path(), target.copies != 0 ? target.copies : Names::usual_copies);
}

/// A clone has at least the usual copies, whatever its source had.
Result<NamesMachine::Answer> NamesMachine::clone(const Names::Caller& caller, const Step& step) {
  TRY(const Names::Entry source, names_.clone(caller, step.path(), step.clone().to()));
  TRY_STATUS(set_copies(as_administrator(caller), step.clone().to(), std::max(source.copies, Names::usual_copies)));
  Answer answer;
  to_proto(source, *answer.add_entries());
  return answer;
}

Result<NamesMachine::Answer> NamesMachine::change_object(const Names::Caller& caller, const Step& step) {
  Answer answer;
  TRY(*answer.mutable_object(), objects_.take(caller, step.path(), step.object()));
  if (answer.object().refusal() != files::proto::ObjectAnswer::NONE) return answer;
  for (const auto& piece : step.object().pieces()) TRY_STATUS(put_place(caller, step.path(), piece));
  // A copy has the usual number of copies, whatever its source had.
  if (step.object().put().source().has_own_copies())
    TRY_STATUS(set_copies(as_administrator(caller), step.path(), Names::usual_copies));
  return answer;
}

/// What an edit puts where.
Result<std::vector<Names::Content::Placed>> NamesMachine::place(const Step::Edit& edit, const std::string& path) {
  std::vector<Names::Content::Placed> placed;
  const uint64_t there = edit.has_piece() ? edit.piece().bytes() : edit.data().size();
  uint64_t taken = 0, end = 0;
  for (int i = 0; i + 1 < edit.ranges_size(); i += 2) {
    const uint64_t offset = edit.ranges(i), bytes = edit.ranges(i + 1);
    if (offset < end || bytes > there - taken || offset > Names::file_bytes_max)
      return fail(ErrorCode::invalid_argument, "{}: malformed ranges", path);
    Extent extent{.bytes = bytes};
    if (edit.has_piece()) {
      extent.piece = edit.piece().id();
      extent.begin = taken;
    } else {
      extent.data = edit.data().substr(taken, bytes);
    }
    placed.push_back({offset, std::move(extent)});
    taken += bytes;
    end = offset + bytes;
  }
  return placed;
}

// Leases.

Status NamesMachine::recover(const Names::Caller& caller, const std::string& path) {
  TRY(const Names::Entry entry, names_.find(caller, path));
  if (entry.kind == Names::Kind::directory) return fail(ErrorCode::invalid_argument, "{} is a directory", path);
  TRY_STATUS(names_.check_access(caller, path, 2));
  return leases_.remove(entry.id);
}

Status NamesMachine::describe(const Names::Entry& entry, WallTime now, files::proto::Entry& out) const {
  to_proto(entry, out);
  if (entry.kind != Names::Kind::file) return {};
  TRY(const auto held, leases_.find(entry.id));
  if (held && held->until > now) out.set_writer(held->writer);
  return {};
}

Status NamesMachine::find_writer(const Names::Caller& caller, const std::string& path, Answer& answer) const {
  TRY(const Names::Entry entry, names_.find(caller, path));
  if (entry.kind == Names::Kind::directory) return fail(ErrorCode::invalid_argument, "{} is a directory", path);
  return describe(entry, caller.now, *answer.add_entries());
}

Status NamesMachine::list_written(const Names::Caller& caller, uint64_t after, Answer& answer) const {
  if (!caller.administrator) return fail(ErrorCode::unauthorized, "only administrators list the open files");
  std::vector<std::pair<uint64_t, uint64_t>> leased;
  TRY_STATUS(leases_.scan(after, [&](uint64_t file, const FileLeases::Lease& lease) {
    if (lease.until > caller.now) leased.emplace_back(file, lease.writer);
    return true;
  }));
  for (const auto& [file, writer] : leased) {
    const auto path = names_.path_of(file);
    if (!path && path.error().code != ErrorCode::not_found) return fail(path.error());
    if (!path) continue;
    auto& listed = *answer.add_entries();
    listed.set_id(file);
    listed.set_name(*path);
    listed.set_writer(writer);
    if (static_cast<size_t>(answer.entries_size()) == Names::page_entries_max) break;
  }
  return {};
}

Status NamesMachine::check_unwritten(uint64_t file, std::string_view path, WallTime now) const {
  TRY(const auto held, leases_.find(file));
  if (held && held->until > now) return fail(ErrorCode::already_exists, "{} is being written by another client", path);
  return {};
}

Status NamesMachine::take_lease(uint64_t file, uint64_t writer, std::string_view path, WallTime now) {
  TRY_STATUS(check_unwritten(file, path, now));
  return put_lease(file, writer, now);
}

Status NamesMachine::put_lease(uint64_t file, uint64_t writer, WallTime now) {
  return leases_.put(file, {.writer = writer, .until = {now.us + FileWriter::lease / 1us}});
}

}  // namespace asterism
