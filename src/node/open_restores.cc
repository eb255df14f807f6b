#include "node/open_restores.h"

namespace asterism {

namespace {

/// The first byte of a command. These are stored.
constexpr char restore_begins = 'b', restore_advances = 'a', name_rests = 'r', restore_is_ending = 'w',
               restore_ends = 'e', restore_claims = 'c';

Bytes restore_command(char kind, BytesView id, BytesView first = {}, BytesView second = {}) {
  Bytes command(1, kind);
  ByteWriter out(command);
  for (const BytesView part : {id, first, second}) out.sized(part);
  return command;
}

size_t resting_bytes(const OpenRestores::Resting& resting, BytesView id) {
  return resting.service.size() + resting.name.size() + id.size();
}

}  // namespace

Bytes OpenRestores::begin(BytesView id, BytesView progress) { return restore_command(restore_begins, id, progress); }

Bytes OpenRestores::begin(BytesView id, BytesView progress, const Claim& claim) {
  Bytes claimed;
  ByteWriter(claimed).sized(claim.attempt);
  return restore_command(restore_claims, id, progress, claimed + claim.scope);
}

Bytes OpenRestores::advance(BytesView id, BytesView progress, BytesView attempt) {
  return restore_command(restore_advances, id, progress, attempt);
}

Bytes OpenRestores::put_to_rest(BytesView id, const Resting& resting) {
  return restore_command(name_rests, id, resting.service, resting.name);
}

Bytes OpenRestores::begin_ending(BytesView id) { return restore_command(restore_is_ending, id); }

Bytes OpenRestores::end(BytesView id) { return restore_command(restore_ends, id); }

std::vector<std::string> OpenRestores::resting_names(BytesView id, std::string_view service) const {
  std::vector<std::string> names;
  for (const auto& [resting, owner] : resting_)
    if (resting.service == service && owner == id) names.push_back(resting.name);
  return names;
}

Status OpenRestores::check_claim(const Bytes& id, BytesView attempt) const {
  const auto found = restores_.find(id);
  if (attempt.empty() || (found != restores_.end() && found->second.claim.attempt == attempt)) return {};
  return fail(ErrorCode::closed, "another command has abandoned the restore, or has begun to restore the same data");
}

Result<Bytes> OpenRestores::apply(uint64_t, BytesView command) {
  Bytes outcome;
  TRY_STATUS(take(command, outcome));
  return outcome;
}

/// Whether there were any.
bool OpenRestores::end_claims_of(std::string_view scope) {
  bool has_ended_any = false;
  for (auto& [id, open] : restores_) {
    const bool overlaps = open.claim.scope.starts_with(scope) || scope.starts_with(open.claim.scope);
    if (open.claim.attempt.empty() || !overlaps) continue;
    open.claim = {};
    has_ended_any = true;
  }
  return has_ended_any;
}

Status OpenRestores::take(BytesView command, Bytes& outcome) {
  ByteReader in(command);
  const auto kind = static_cast<char>(in.u8());
  const Bytes id(in.sized());
  const Bytes first(in.sized());
  const Bytes second(in.sized());
  if (in.failed()) return fail(ErrorCode::corrupt, "a command about a restore is malformed");
  if (command.size() > restore_bytes_max)
    return fail(ErrorCode::too_large, "the record of a restore has more than {} KiB", restore_bytes_max >> 10);
  const auto found = restores_.find(id);
  const bool exists = found != restores_.end();
  const bool goes_on = exists && !found->second.is_ending;
  const auto has_ended = [] { return fail(ErrorCode::closed, "another command has ended or abandoned the restore"); };
  switch (kind) {
    case restore_begins:
    case restore_claims: {
      if (!exists && restores_.size() == restores_max)
        return fail(ErrorCode::too_large, "{} restores have not ended: see asterism status", restores_max);
      Claim claim;
      if (kind == restore_claims) {
        ByteReader claimed(second);
        claim.attempt = claimed.sized();
        claim.scope = claimed.rest();
        if (end_claims_of(claim.scope)) outcome = "ended";
      }
      restores_[id] = {.progress = first, .claim = std::move(claim)};
      return {};
    }
    case restore_advances:
      if (!goes_on) return has_ended();
      TRY_STATUS(check_claim(id, second));
      found->second.progress = first;
      return {};
    case name_rests:
      if (!goes_on) return has_ended();
      return add_resting(id, {.service = first, .name = second});
    case restore_is_ending:
      if (exists) found->second.is_ending = true;
      return {};
    case restore_ends:
      if (goes_on) return fail(ErrorCode::closed, "another command has begun the restore again");
      forget(id);
      return {};
    default:
      return fail(ErrorCode::corrupt, "a command about a restore has an unknown kind");
  }
}

Status OpenRestores::add_resting(const Bytes& id, Resting resting) {
  size_t bytes = resting_bytes_ + resting_bytes(resting, id);
  if (const auto earlier = resting_.find(resting); earlier != resting_.end())
    bytes -= resting_bytes(resting, earlier->second);
  if (bytes > resting_bytes_max)
    return fail(ErrorCode::too_large, "the names of what is being restored have more than {} MiB",
                resting_bytes_max >> 20);
  resting_bytes_ = bytes;
  resting_[std::move(resting)] = id;
  return {};
}

void OpenRestores::forget(const Bytes& id) {
  restores_.erase(id);
  std::erase_if(resting_, [&](const auto& each) { return each.second == id; });
  resting_bytes_ = 0;
  for (const auto& [resting, owner] : resting_) resting_bytes_ += resting_bytes(resting, owner);
}

/// The commands that lead to the present state, each behind its length.
Bytes OpenRestores::snapshot() const {
  Bytes commands;
  ByteWriter out(commands);
  for (const auto& [id, open] : restores_)
    out.sized(open.claim.attempt.empty() ? begin(id, open.progress) : begin(id, open.progress, open.claim));
  for (const auto& [resting, id] : resting_) out.sized(put_to_rest(id, resting));
  for (const auto& [id, open] : restores_)
    if (open.is_ending) out.sized(begin_ending(id));
  return commands;
}

Status OpenRestores::restore(BytesView snapshot) {
  restores_.clear();
  resting_.clear();
  resting_bytes_ = 0;
  for (ByteReader in(snapshot); !in.at_end();)
    if (!apply(0, in.sized())) return fail(ErrorCode::corrupt, "the snapshot of the open restores is malformed");
  return {};
}

}  // namespace asterism
