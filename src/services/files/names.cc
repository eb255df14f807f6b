#include <set>

#include "engine/base/utf8.h"
#include "services/files/names_quota.h"

namespace asterism {

using namespace names;

namespace {

/// The keys that a usual mkdir, create or rename changes, at most.
constexpr size_t usual_changes = 5;

}  // namespace

Result<Names::Entry> Names::find(const Caller& caller, BytesView path) const {
  TRY(Walk found, walk_to(caller, path));
  return std::move(found.last().record.entry);
}

Result<Names::Page> Names::list(const Caller& caller, BytesView path, BytesView after, size_t max) const {
  if (max == 0 || max > page_entries_max)
    return fail(ErrorCode::too_large, "{}: a page has 1 to {} entries", shown(path), page_entries_max);
  TRY(const Place found, place(caller, path));
  const Entry& directory = found.record.entry;
  if (directory.kind != Kind::directory) return fail(ErrorCode::invalid_argument, "{} is not a directory", path);
  if (!may(caller, directory, readable)) return denied(caller, path, "list it");

  Page page;
  page.is_flat = found.record.is_flat();
  Status status;
  const Bytes prefix = key_of('e', directory.id);
  // The next key after `after`, as no name contains NUL.
  const Bytes from = prefix + Bytes(after) + '\0';
  TRY_STATUS(map_.scan(from, prefix + Bytes(services_name), [&](BytesView key, BytesView value) {
    page.more = page.entries.size() == max;
    if (page.more) return false;
    Entry entry;
    if (is_link(value)) {
      const auto linked = load(Bytes(key), value);
      if (!linked) return status = fail(linked.error()), false;
      entry = linked->record.entry;
    } else {
      ByteReader in(value);
      entry = take_entry(in);
      if (in.failed()) return status = malformed(key), false;
    }
    page.entries.emplace_back(key.substr(prefix.size()), std::move(entry));
    return true;
  }));
  TRY_STATUS(std::move(status));
  return page;
}

Result<Names::Content> Names::read(const Caller& caller, BytesView path) const {
  TRY(File file, read_file(caller, path));
  return std::move(file.content);
}

Result<Names::File> Names::read_file(const Caller& caller, BytesView path) const {
  TRY(Walk found, walk_to(caller, path));
  Record& record = found.last().record;
  if (record.is_directory()) return fail(ErrorCode::invalid_argument, "{} is a directory", path);
  if (!may(caller, record.entry, readable)) return denied(caller, path, "read it");
  return File{.entry = std::move(record.entry), .content = std::move(record.content)};
}

Result<Names::Attributes> Names::attributes(const Caller& caller, BytesView path) const {
  TRY(Place found, place(caller, path));
  if (!may(caller, found.record.entry, readable)) return denied(caller, path, "read it");
  return std::move(found.record.attributes);
}

Status Names::check_access(const Caller& caller, BytesView path, uint16_t access) const {
  if (access > 7) return fail(ErrorCode::invalid_argument, "{}: {} is no set of rights", shown(path), access);
  TRY(const Place found, place(caller, path));
  if (!may(caller, found.record.entry, access)) return denied(caller, path, "access it so");
  return {};
}

Status Names::make_directory(const Caller& caller, BytesView path, uint16_t mode, bool parents) {
  TRY(Walk found, walk(caller, path));
  if (found.missing.empty()) {
    if (parents && found.last().record.is_directory()) return {};
    return fail(ErrorCode::already_exists, "{} exists already", path);
  }
  if (found.missing.size() > 1 && !parents) return fail(ErrorCode::not_found, "{}: its directory does not exist", path);
  if (!may(caller, found.last().record.entry, writable)) return denied(caller, path, "make it in its directory");
  TRY(uint64_t id, next_id());

  Changes changes;
  changes.reserve(usual_changes);
  Charges charges(*this);
  std::vector<Above> quotas = found.quotas();
  for (size_t i = 0; i < found.missing.size(); ++i) {
    TRY_STATUS(charges.add(quotas, 1, 0));
    for (Above& quota : quotas) quota.names.pop_back();  // the directory above is new too
  }
  TRY_STATUS(charges.finish(changes));
  Place above = std::move(found.last());
  for (const Bytes& name : found.missing) {
    if (name != services_name) above.record.count(1, true, caller);
    changes.push_back(above.put());
    // The caller can enter the parent directories that it creates.
    const uint16_t own = &name == &found.missing.back() ? 0 : 0300;
    Place made{{}, Record::make(caller, Kind::directory, id++, mode | own, above.record.entry)};
    made.move(changes, key_of('e', above.record.entry.id, name));
    above = std::move(made);
  }
  Bytes next;
  ByteWriter(next).u64_be(id);
  changes.push_back({"n", std::move(next)});
  return map_.apply(changes);
}

Result<Names::Entry> Names::make_file(const Caller& caller, BytesView path, uint16_t mode, const Content& content,
                                      Kind kind, uint64_t device) {
  TRY(Walk found, walk(caller, path));
  TRY_STATUS(check_content(content, path));
  if (found.missing.empty()) return fail(ErrorCode::already_exists, "{} exists already", path);
  if (found.missing.size() > 1) return fail(ErrorCode::not_found, "{}: its directory does not exist", path);
  Place& directory = found.last();
  if (!may(caller, directory.record.entry, writable)) return denied(caller, path, "make it in its directory");
  TRY(const uint64_t id, next_id());

  Place made{{}, Record::make(caller, kind, id, mode, directory.record.entry)};
  made.record.content = content;
  made.record.entry.bytes = content.bytes();
  made.record.entry.device = device;
  directory.record.count(1, false, caller);
  Bytes next;
  ByteWriter(next).u64_be(id + 1);
  Changes changes;
  changes.reserve(usual_changes);
  changes.push_back(directory.put());
  changes.push_back({.key = "n", .value = std::move(next)});
  made.move(changes, key_of('e', directory.record.entry.id, found.missing.back()));
  Charges charges(*this);
  TRY_STATUS(charges.add(found.quotas(), 1, made.record.entry.stored_bytes()));
  TRY_STATUS(charges.finish(changes));
  TRY_STATUS(map_.apply(changes));
  return made.record.entry;
}

Result<Names::Entry> Names::replace_file(const Caller& caller, BytesView path, uint16_t mode) {
  TRY(Walk found, walk_to(caller, path));
  Place& old = found.last();
  if (old.record.is_directory()) return fail(ErrorCode::invalid_argument, "{} is a directory", path);
  if (found.is_nowhere()) return fail(ErrorCode::not_found, "{} was removed", path);
  Place& directory = found.directory();
  if (!may(caller, old.record.entry, writable)) return denied(caller, path, "write it");
  if (!may(caller, directory.record.entry, writable)) return denied(caller, path, "make it in its directory");
  TRY(const uint64_t id, next_id());

  Bytes next;
  ByteWriter(next).u64_be(id + 1);
  directory.record.count(0, false, caller);
  Changes changes{directory.put(), {"n", std::move(next)}};
  Charges charges(*this);
  TRY_STATUS(charges.add(found.quotas(), 0, 0 - old.record.entry.stored_bytes()));
  TRY_STATUS(charges.finish(changes));
  TRY_STATUS(unlink(changes, old, false, caller));
  Place made{{}, Record::make(caller, Kind::file, id, mode, directory.record.entry)};
  made.move(changes, old.named());
  TRY_STATUS(map_.apply(changes));
  return made.record.entry;
}

Status Names::concatenate(const Caller& caller, BytesView target, std::span<const std::string> sources) {
  if (sources.empty() || sources.size() > concatenated_max)
    return fail(ErrorCode::invalid_argument, "{}: 1 to {} files are concatenated at once", shown(target),
                concatenated_max);
  TRY(Walk found, walk_to(caller, target));
  Place& whole = found.last();
  Entry& entry = whole.record.entry;
  if (entry.kind != Kind::file || found.is_nowhere())
    return fail(ErrorCode::invalid_argument, "{} is no regular file", target);
  if (!may(caller, entry, writable)) return denied(caller, target, "write it");
  Place& directory = found.directory();

  Changes changes;
  Charges charges(*this);
  std::set<uint64_t> ids{entry.id};
  std::vector<Content> joined{whole.record.content};
  for (const std::string& path : sources) {
    TRY(Walk source, walk_to(caller, path));
    const Record& part = source.last().record;
    if (part.entry.kind != Kind::file || part.entry.links != 1 || source.is_nowhere())
      return fail(ErrorCode::invalid_argument, "{} is no regular file with one name", path);
    if (source.directory().record.entry.id != directory.record.entry.id)
      return fail(ErrorCode::invalid_argument, "{} is not in the directory of {}", path, target);
    if (!ids.insert(part.entry.id).second) return fail(ErrorCode::invalid_argument, "{} is named twice", path);
    if (!may(caller, part.entry, readable)) return denied(caller, path, "read it");
    TRY_STATUS(check_unlink(caller, directory.record.entry, part.entry, path));
    for (const Extent& extent : part.content.extents()) whole.record.content.append(extent);
    TRY_STATUS(check_content(whole.record.content, target, entry.block_bytes));
    TRY_STATUS(charges.add(source.quotas(), -1, 0 - part.entry.stored_bytes()));
    joined.push_back(std::exchange(source.last().record.content, {}));  // its pieces are not released
    TRY_STATUS(unlink(changes, source.last()));
    directory.record.count(-1, false, caller);
  }
  TRY_STATUS(join_owners(changes, joined));
  const uint64_t before = entry.stored_bytes();
  entry.bytes = whole.record.content.bytes();
  TRY_STATUS(charges.resize(found, before));
  TRY_STATUS(charges.finish(changes));
  whole.record.note_new_content(caller);
  changes.push_back(whole.put());
  changes.push_back(directory.put());
  return map_.apply(changes);
}

Result<Names::Entry> Names::link(const Caller& caller, BytesView from, BytesView to) {
  TRY(Walk source, walk(caller, from));
  if (!source.missing.empty()) return fail(ErrorCode::not_found, "{} does not exist", from);
  Place& linked = source.last();
  Entry& entry = linked.record.entry;
  if (linked.record.is_directory()) return fail(ErrorCode::invalid_argument, "{} is a directory", from);
  if (source.is_nowhere()) return fail(ErrorCode::not_found, "{} was removed", from);
  TRY(Walk target, walk(caller, to));
  if (target.missing.empty()) return fail(ErrorCode::already_exists, "{} exists already", to);
  if (target.missing.size() > 1) return fail(ErrorCode::not_found, "{}: its directory does not exist", to);
  Place& directory = target.last();
  if (!may(caller, directory.record.entry, writable)) return denied(caller, to, "make it in its directory");
  // Else any user could keep files that others remove.
  if (caller.user != entry.owner && !may(caller, entry, readable | writable))
    return denied(caller, from, "link it without the rights to read and write it");
  if (entry.links >= links_max) return fail(ErrorCode::too_large, "{}: a file has at most {} names", from, links_max);
  if (caller.format < links_format)
    return fail(ErrorCode::unsupported, "{}: there are hard links when all nodes run this version", from);

  ++entry.links;
  entry.changed = caller.now;
  directory.record.count(1, false, caller);
  Changes changes{linked.put(), directory.put()};
  linked.add_link(changes, key_of('e', directory.record.entry.id, target.missing.back()));
  Charges charges(*this);
  TRY_STATUS(charges.add(target.quotas(), 1, entry.stored_bytes()));
  TRY_STATUS(charges.finish(changes));
  TRY_STATUS(map_.apply(changes));
  return entry;
}

Status Names::write(const Caller& caller, BytesView path, const Content& content) {
  TRY(Walk walk, walk_to(caller, path));
  Place& found = walk.last();
  Entry& entry = found.record.entry;
  TRY_STATUS(check_content(content, path, entry.block_bytes));
  if (entry.kind != Kind::file) return fail(ErrorCode::invalid_argument, "{} is no regular file", path);
  if (!may(caller, entry, writable)) return denied(caller, path, "write it");

  Changes changes;
  TRY_STATUS(release(changes, found.record.content, content));
  found.record.content = content;
  const uint64_t before = entry.stored_bytes();
  entry.bytes = content.bytes();
  Charges charges(*this);
  TRY_STATUS(charges.resize(walk, before));
  TRY_STATUS(charges.finish(changes));
  found.record.note_new_content(caller);
  changes.push_back(found.put());
  return map_.apply(changes);
}

Status Names::remove(const Caller& caller, BytesView path, bool recursive, bool keep) {
  TRY(Walk found, walk(caller, path));
  if (!found.missing.empty()) return fail(ErrorCode::not_found, "{} does not exist", path);
  if (found.is_root()) return fail(ErrorCode::invalid_argument, "/ cannot be removed");
  if (found.is_services()) return fail(ErrorCode::invalid_argument, "{} cannot be removed", services_path);
  Place& removed = found.last();
  Changes changes;
  if (found.is_nowhere()) {
    const bool asked_for = caller.format >= links_format;  // a step of the first format must keep its outcome
    if (asked_for && !keeps(caller, removed.record.entry))
      return denied(caller, path, "remove it while others have it open");
    if (!keep) TRY_STATUS(unlink(changes, removed));
    return map_.apply(changes);
  }
  Place& directory = found.directory();
  TRY_STATUS(check_unlink(caller, directory.record.entry, removed.record.entry, path));
  TRY_STATUS(removed.record.check_no_flat(path, "be removed"));
  if (removed.record.entry.children > 0 && !recursive) return fail(ErrorCode::already_exists, "{} is not empty", path);

  Charges charges(*this);
  TRY_STATUS(charges.move(removed, found.quotas(), {}));
  TRY_STATUS(charges.finish(changes));
  TRY_STATUS(unlink(changes, removed, keep, caller));
  directory.record.count(-1, removed.record.is_directory(), caller);
  changes.push_back(directory.put());
  return map_.apply(changes);
}

Status Names::rename(const Caller& caller, BytesView from, BytesView to, bool replace, bool keep) {
  TRY(Walk source, walk(caller, from));
  if (source.is_root()) return fail(ErrorCode::invalid_argument, "/ cannot be renamed");
  if (!source.missing.empty() || source.is_nowhere()) return fail(ErrorCode::not_found, "{} does not exist", from);
  TRY(Walk target, walk(caller, to));
  if (source.is_services() || target.is_services())
    return fail(ErrorCode::invalid_argument, "{} cannot be renamed or replaced", services_path);
  Place& moved = source.last();
  const bool over = target.missing.empty();
  const uint64_t id = moved.record.entry.id;
  const bool same = over && target.last().record.entry.id == id;
  if (!same && target.passes(id))
    return fail(ErrorCode::invalid_argument, "{} cannot be renamed to {}, which is below it", from, to);
  if (target.missing.size() > 1) return fail(ErrorCode::not_found, "{}: its directory does not exist", to);
  if (over && (!replace || target.is_root())) return fail(ErrorCode::already_exists, "{} exists already", to);
  if (same) return {};
  TRY_STATUS(moved.record.check_no_flat(from, "be renamed"));
  if (over) TRY_STATUS(target.last().record.check_no_flat(to, "be replaced"));
  if (over && target.last().record.is_directory() != moved.record.is_directory())
    return fail(ErrorCode::invalid_argument, "{} and {} are not both files or both directories", from, to);
  if (over && target.last().record.entry.children > 0) return fail(ErrorCode::already_exists, "{} is not empty", to);

  const bool within = source.directory().record.entry.id == target.directory().record.entry.id;
  Place& old_directory = source.directory();
  Place& new_directory = within ? old_directory : target.directory();
  TRY_STATUS(check_unlink(caller, old_directory.record.entry, moved.record.entry, from));
  if (!may(caller, new_directory.record.entry, writable)) return denied(caller, to, "make it in its directory");
  if (over) TRY_STATUS(check_unlink(caller, new_directory.record.entry, target.last().record.entry, to));

  Changes changes;
  changes.reserve(usual_changes);
  const Bytes name(over ? target.last().name() : target.missing.back());
  Charges charges(*this);
  if (over) TRY_STATUS(charges.move(target.last(), target.quotas(), {}));
  TRY_STATUS(charges.move(moved, source.quotas(), target.quotas()));
  TRY_STATUS(charges.finish(changes));
  TRY_STATUS(drop_count(changes, moved));
  if (over) TRY_STATUS(unlink(changes, target.last(), keep, caller));
  moved.record.entry.changed = caller.now;
  moved.move(changes, key_of('e', new_directory.record.entry.id, name));
  old_directory.record.count(-1, moved.record.is_directory(), caller);
  new_directory.record.count(over ? 0 : 1, moved.record.is_directory(), caller);
  changes.push_back(old_directory.put());
  if (!within) changes.push_back(new_directory.put());
  return map_.apply(changes);
}

Status Names::change(const Caller& caller, BytesView path, const std::function<Status(Record&)>& edit) {
  TRY(Place found, place(caller, path));
  TRY_STATUS(edit(found.record));
  found.record.entry.changed = caller.now;
  const Changes changes{found.put()};
  return map_.apply(changes);
}

Status Names::set_mode(const Caller& caller, BytesView path, uint16_t mode) {
  return change(caller, path, [&](Record& record) -> Status {
    if (!caller.administrator && caller.user != record.entry.owner) return denied(caller, path, "change its mode");
    record.entry.mode = mode & mode_bits;
    return {};
  });
}

Status Names::set_owner(const Caller& caller, BytesView path, const std::string& owner, const std::string& group) {
  return change(caller, path, [&](Record& record) -> Status {
    Entry& entry = record.entry;
    const bool keeps_owner = owner.empty() || owner == entry.owner;
    const bool own_group = group.empty() || group == entry.group || belongs_to(caller, group);
    if (!caller.administrator && (caller.user != entry.owner || !keeps_owner || !own_group))
      return denied(caller, path, "give it to this owner and group");
    if (std::max(owner.size(), group.size()) > principal_bytes_max)
      return fail(ErrorCode::too_large, "{}: an owner or group has at most {} bytes", path, principal_bytes_max);
    if (!owner.empty()) entry.owner = owner;
    if (!group.empty()) entry.group = group;
    if (!caller.administrator && !record.is_directory()) entry.mode &= ~set_ids;
    return {};
  });
}

Status Names::set_copies(const Caller& caller, BytesView path, uint8_t copies) {
  TRY(Walk found, walk_to(caller, path));
  Place& file = found.last();
  Entry& entry = file.record.entry;
  if (file.record.is_directory()) return fail(ErrorCode::invalid_argument, "{} is a directory", path);
  if (!may(caller, entry, writable)) return denied(caller, path, "set its copies");
  const uint64_t before = entry.stored_bytes();
  entry.copies = copies;
  entry.changed = caller.now;
  Changes changes{file.put()};
  Charges charges(*this);
  TRY_STATUS(charges.resize(found, before));
  TRY_STATUS(charges.finish(changes));
  return map_.apply(changes);
}

Status Names::set_block_bytes(const Caller& caller, BytesView path, uint64_t bytes) {
  return change(caller, path, [&](Record& record) -> Status {
    if (record.is_directory()) return fail(ErrorCode::invalid_argument, "{} is a directory", path);
    if (!may(caller, record.entry, writable)) return denied(caller, path, "set its block size");
    record.entry.block_bytes = bytes;
    return check_content(record.content, path, bytes);
  });
}

Status Names::set_times(const Caller& caller, BytesView path, WallTime modified, WallTime accessed) {
  return change(caller, path, [&](Record& record) -> Status {
    const bool owns = caller.format >= steps_format && caller.user == record.entry.owner;
    if (!owns && !may(caller, record.entry, writable)) return denied(caller, path, "set its times");
    record.entry.modified = modified;
    record.entry.accessed = accessed;
    return {};
  });
}

Status Names::set_attribute(const Caller& caller, BytesView path, const std::string& name, std::optional<Bytes> value) {
  return change(caller, path, [&](Record& record) -> Status {
    if (!may(caller, record.entry, writable)) return denied(caller, path, "set its attributes");
    if (name.empty()) return fail(ErrorCode::invalid_argument, "{}: an attribute's name is empty", path);
    if (name.size() > name_bytes_max)
      return fail(ErrorCode::too_large, "{}: an attribute's name has at most {} bytes", path, name_bytes_max);
    if (!value) {
      if (record.attributes.erase(name) == 0)
        return fail(ErrorCode::not_found, "{} has no attribute '{}'", path, to_utf8(name));
      return {};
    }
    record.attributes[name] = std::move(*value);
    size_t bytes = 0;
    for (const auto& [key, stored] : record.attributes) bytes += key.size() + stored.size();
    if (bytes > attributes_bytes_max)
      return fail(ErrorCode::too_large, "{}: attributes have at most {} bytes together", path, attributes_bytes_max);
    return {};
  });
}

}  // namespace asterism
