#include "engine/cluster/metadata_log.h"

#include "engine/base/assert.h"
#include "engine/cluster/metadata.pb.h"

namespace asterism {

void MetadataState::add_section(const std::string& name, MetadataSection& section) {
  ASSERT(!sections_.contains(name));
  sections_[name] = &section;
}

Status MetadataState::check_guard() const {
  if (!foreign_section_.empty())
    return fail(ErrorCode::unsupported, "this program lacks the metadata section '{}'", foreign_section_);
  return guard_ ? guard_() : Status();
}

void MetadataState::note_foreign(const std::string& section) {
  if (stops_at_foreign_ && foreign_section_.empty() && !sections_.contains(section)) foreign_section_ = section;
}

Result<Bytes> MetadataState::apply(uint64_t index, BytesView record) {
  meta::Record parsed;
  const bool is_well_formed = parsed.ParseFromArray(record.data(), static_cast<int>(record.size()));
  if (is_well_formed) note_foreign(parsed.section());
  if (is_well_formed && parsed.has_then()) note_foreign(parsed.then().section());
  TRY_STATUS(check_guard());
  applied_ = index;
  Result<Bytes> outcome = fail(ErrorCode::corrupt, "malformed metadata record");
  if (is_well_formed) {
    outcome = apply_one(index, parsed.section(), parsed.command());
    if (outcome && parsed.has_then()) (void)apply_one(index, parsed.then().section(), parsed.then().command());
  }
  changed();
  return outcome;
}

Result<Bytes> MetadataState::apply_one(uint64_t index, const std::string& section, BytesView command) {
  auto it = sections_.find(section);
  if (it == sections_.end()) return fail(ErrorCode::unsupported, "a metadata record of no section that is known here");
  return it->second->apply(index, command);
}

Bytes MetadataState::snapshot() const {
  // One that lacks what could not be applied must never be taken for one of the log's present place.
  ASSERT(check_guard());
  meta::Snapshot out;
  out.set_index(applied_);
  // A program that lacks a section can read this as long as the section is empty.
  for (const auto& [name, section] : sections_)
    if (Bytes content = section->snapshot(); !content.empty()) (*out.mutable_sections())[name] = std::move(content);
  return out.SerializeAsString();
}

Status MetadataState::restore(BytesView snapshot) {
  meta::Snapshot in;
  if (!in.ParseFromArray(snapshot.data(), static_cast<int>(snapshot.size())))
    return fail(ErrorCode::corrupt, "malformed metadata snapshot");
  for (const auto& [name, bytes] : in.sections()) {
    if (sections_.contains(name)) continue;
    if (!stops_at_foreign_) return fail(ErrorCode::unsupported, "metadata section '{}' is not known here", name);
    note_foreign(name);
  }
  for (const auto& [name, section] : sections_) {
    auto it = in.sections().find(name);
    TRY_STATUS(section->restore(it == in.sections().end() ? BytesView() : BytesView(it->second)));
  }
  applied_ = in.index();
  changed();
  return {};
}

void MetadataState::changed() {
  for (auto& listener : listeners_) listener();
}

Bytes MetadataState::encode_record(const std::string& section, BytesView command) {
  meta::Record record;
  record.set_section(section);
  record.set_command(command.data(), command.size());
  return record.SerializeAsString();
}

Bytes MetadataState::encode_records(const std::string& section, BytesView command, const std::string& then_section,
                                    BytesView then_command) {
  meta::Record record;
  record.set_section(section);
  record.set_command(command.data(), command.size());
  record.mutable_then()->set_section(then_section);
  record.mutable_then()->set_command(then_command.data(), then_command.size());
  return record.SerializeAsString();
}

}  // namespace asterism
