#include "services/log/groups/consumer_group.h"

#include <algorithm>
#include <iterator>

namespace asterism::log {

namespace {

/// From this version of JoinGroup on a static leader that comes back is told that it leads, and need not assign.
constexpr int16_t skips_assignment_version = 9;

Duration from_ms(int32_t ms) { return std::chrono::milliseconds(ms); }

const GroupProtocol* find_protocol(const Generation::Member& member, std::string_view name) {
  const auto found = std::ranges::find(member.protocols, name, &GroupProtocol::name);
  return found == member.protocols.end() ? nullptr : &*found;
}

/// Of the node of a map or a list, beside what it holds.
constexpr size_t node_bytes = 100;

size_t metadata_bytes_of(const std::vector<GroupProtocol>& protocols) {
  size_t bytes = 0;
  for (const auto& protocol : protocols) bytes += protocol.name.size() + protocol.metadata.bytes.size();
  return bytes;
}

}  // namespace

void GroupOutput::append(GroupOutput later) {
  std::ranges::move(later.joined, std::back_inserter(joined));
  std::ranges::move(later.synced, std::back_inserter(synced));
  std::ranges::move(later.told, std::back_inserter(told));
  if (later.store) {
    store = std::move(later.store);
    assigned.reset();  // a generation replaces all members
  }
  if (later.assigned && assigned)
    assigned->append(std::move(*later.assigned));
  else if (later.assigned)
    assigned = std::move(later.assigned);
}

void Generation::Member::update(std::string by_client, std::string by_host, JoinRequest request) {
  client_id = std::move(by_client);
  client_host = std::move(by_host);
  session_ms = request.session_timeout_ms;
  rebalance_ms = std::min<int32_t>(request.rebalance_timeout_ms, ConsumerGroup::longest_rebalance / 1ms);
  if (rebalance_ms < 0) rebalance_ms = session_ms;
  protocols = std::move(request.protocols);
}

size_t Generation::Member::bytes() const {
  size_t bytes =
      sizeof *this + node_bytes + id.size() + client_id.size() + client_host.size() + assignment.bytes.size();
  if (instance_id) bytes += instance_id->size();
  for (const auto& each : protocols) bytes += sizeof each + each.name.size() + each.metadata.bytes.size();
  return bytes;
}

size_t Generation::bytes() const {
  size_t bytes = protocol_type.size() + protocol.size() + leader.size();
  for (const Member& member : members) bytes += member.bytes();
  return bytes;
}

ConsumerGroup::ConsumerGroup(Generation stored, Instant now)
    : number_(stored.number),
      protocol_type_(std::move(stored.protocol_type)),
      protocol_(std::move(stored.protocol)),
      leader_(std::move(stored.leader)) {
  if (!stored.members.empty()) state_ = State::stable;
  for (Generation::Member& member : stored.members) {
    if (member.instance_id) instances_[*member.instance_id] = member.id;
    Member& known = members_[member.id];
    known.said = std::move(member);
    touch(now, known);
  }
  // Only a leader watches the topics for new partitions.
  if (!members_.empty() && leader_.empty()) rebalance(now);
}

// Joining.

/// Rejects names that are too long for older clients, from newer ones too: all members hear of all others.
LogError ConsumerGroup::check_form(const Joining& by, const JoinRequest& request) {
  const auto fits = [](const std::string& name) { return name.size() <= name_bytes_max; };
  const bool good = fits(by.client_id) && fits(request.group_instance_id.value_or("")) && fits(request.protocol_type) &&
                    request.protocols.size() <= protocols_max &&
                    std::ranges::all_of(request.protocols, fits, &GroupProtocol::name);
  if (!good || request.member_id.size() > id_bytes_max) return LogError::join_too_large;
  const Duration session = from_ms(request.session_timeout_ms);
  if (session < shortest_session || session > longest_session) return LogError::invalid_session_timeout;
  if (request.protocol_type.empty() || request.protocols.empty()) return LogError::protocol_mismatch;
  return LogError::none;
}

LogError ConsumerGroup::check_join(const JoinRequest& request) const {
  const auto others_have = [&](const GroupProtocol& protocol) {
    return std::ranges::all_of(members_, [&](const auto& entry) {
      return entry.first == request.member_id || find_protocol(entry.second.said, protocol.name) != nullptr;
    });
  };
  if (!members_.empty() &&
      (request.protocol_type != protocol_type_ || std::ranges::none_of(request.protocols, others_have)))
    return LogError::protocol_mismatch;
  const auto member = members_.find(request.member_id);
  const bool has_place = member != members_.end() || expected_.contains(request.member_id) ||
                         (request.group_instance_id && instances_.contains(*request.group_instance_id));
  if (!has_place && members_.size() + expected_.size() >= members_max) return LogError::group_full;
  const size_t before = member == members_.end() ? 0 : metadata_bytes_of(member->second.said.protocols);
  if (metadata_bytes() - before + metadata_bytes_of(request.protocols) > metadata_bytes_max)
    return LogError::group_full;
  return LogError::none;
}

void ConsumerGroup::join(Instant now, const Joining& by, JoinRequest request) {
  LogError error = check_form(by, request);
  if (error == LogError::none) error = check_join(request);
  if (error != LogError::none) return refuse_join(by.ticket, error, request.member_id);
  if (request.member_id.empty()) {
    if (request.group_instance_id) {
      if (auto known = instances_.find(*request.group_instance_id); known != instances_.end())
        return take_place(now, by, std::string(known->second), std::move(request));
    } else if (by.version >= asks_for_id_version) {
      expected_[by.new_id] = now + from_ms(request.session_timeout_ms);
      return refuse_join(by.ticket, LogError::member_id_required, by.new_id);
    }
    return add(now, by, by.new_id, std::move(request));
  }
  if (std::string id = request.member_id; expected_.erase(id) > 0)
    return add(now, by, std::move(id), std::move(request));
  const Answer<Member*> member = find(request.member_id, request.group_instance_id);
  if (!member) return refuse_join(by.ticket, member.error(), request.member_id);
  join_again(now, by, **member, std::move(request));
}

void ConsumerGroup::add(Instant now, const Joining& by, std::string id, JoinRequest request) {
  protocol_type_ = request.protocol_type;
  Member& member = members_[id];
  member.said.id = id;
  member.said.instance_id = request.group_instance_id;
  if (request.group_instance_id) instances_[*request.group_instance_id] = id;
  member.said.update(by.client_id, by.client_host, std::move(request));
  member.joining = by.ticket;
  if (state_ != State::joining) rebalance(now);
  if (first_round_) quiet_until_ = now + first_quiet;
  form(now);
}

void ConsumerGroup::join_again(Instant now, const Joining& by, Member& member, JoinRequest request) {
  const bool same = member.said.protocols == request.protocols;
  const bool leads = member.said.id == leader_;
  // Its answer was lost; or it only wants to hear where the group is.
  if (same && (state_ == State::syncing || (state_ == State::stable && !leads)))
    return answer_join(now, by.ticket, member);
  member.said.update(by.client_id, by.client_host, std::move(request));
  if (member.joining) refuse_join(*member.joining, LogError::rebalancing, member.said.id);
  member.joining = by.ticket;
  if (state_ != State::joining) rebalance(now);
  form(now);
}

/// A static member that started anew has a new id, and everything else of the one before.
void ConsumerGroup::take_place(Instant now, const Joining& by, const std::string& old_id, JoinRequest request) {
  auto node = members_.extract(old_id);
  Member& member = node.mapped();
  if (member.joining) refuse_join(*std::exchange(member.joining, {}), LogError::member_replaced, old_id);
  if (member.syncing) refuse_sync(*std::exchange(member.syncing, {}), LogError::member_replaced);
  node.key() = member.said.id = by.new_id;
  instances_[*request.group_instance_id] = by.new_id;
  members_.insert(std::move(node));
  const bool led = leader_ == old_id;
  if (led) leader_ = by.new_id;
  member.said.update(by.client_id, by.client_host, std::move(request));
  if (state_ == State::stable && choose_protocol() == protocol_) {
    output_.store = generation();
    answer_join(now, by.ticket, member, led);
    // Older clients would assign if they heard that they lead: they hear of the leader that was.
    if (led && by.version < skips_assignment_version) {
      output_.joined.back().second.leader = old_id;
      output_.joined.back().second.members.clear();
    }
    return;
  }
  member.joining = by.ticket;
  if (state_ != State::joining) rebalance(now);
  form(now);
}

// Generations.

/// All members must rejoin.
void ConsumerGroup::rebalance(Instant now) {
  for (auto& [id, member] : members_) {
    if (member.syncing) {
      refuse_sync(*std::exchange(member.syncing, {}), LogError::rebalancing);
      touch(now, member);
    }
    member.owes_sync = false;
  }
  first_round_ = state_ == State::empty;
  state_ = State::joining;
  quiet_until_ = now;
  join_end_ = now + (first_round_ ? first_most : rebalance_timeout());
}

/// Begins the next generation when all have joined, or those that have not had their time.
void ConsumerGroup::form(Instant now) {
  if (state_ != State::joining) return;
  const auto has_joined = [](const auto& entry) { return entry.second.joining.has_value(); };
  const bool complete = expected_.empty() && std::ranges::all_of(members_, has_joined);
  if (now < join_end_ && (!complete || now < quiet_until_)) return;
  std::erase_if(members_, [&](const auto& entry) { return !has_joined(entry) && !entry.second.said.instance_id; });
  if (!members_.empty() && std::ranges::none_of(members_, has_joined)) {
    join_end_ = now + rebalance_timeout();  // static members, which their sessions end
    return;
  }
  ++number_;
  first_round_ = false;
  if (members_.empty()) {
    state_ = State::empty;
    protocol_.clear();
    leader_.clear();
    output_.store = generation();
    return;
  }
  state_ = State::syncing;
  sync_end_ = now + rebalance_timeout();
  protocol_ = choose_protocol();
  if (auto leader = members_.find(leader_); leader == members_.end() || !has_joined(*leader))
    leader_ = std::ranges::find_if(members_, has_joined)->first;
  for (auto& [id, member] : members_) {
    member.said.assignment = {};
    if (!member.joining) continue;
    member.owes_sync = true;
    answer_join(now, *std::exchange(member.joining, {}), member);
  }
}

/// Of those that all support: what most members prefer.
std::string ConsumerGroup::choose_protocol() const {
  std::map<std::string, size_t> votes;
  for (const auto& [id, member] : members_) {
    const auto preferred = std::ranges::find_if(member.said.protocols, [&](const GroupProtocol& protocol) {
      return std::ranges::all_of(
          members_, [&](const auto& other) { return find_protocol(other.second.said, protocol.name) != nullptr; });
    });
    if (preferred != member.said.protocols.end()) ++votes[preferred->name];
  }
  const auto most = std::ranges::max_element(votes, {}, [](const auto& entry) { return entry.second; });
  return most == votes.end() ? std::string() : most->first;
}

Duration ConsumerGroup::rebalance_timeout() const {
  Duration longest{};
  for (const auto& [id, member] : members_) longest = std::max(longest, from_ms(member.said.rebalance_ms));
  return longest;
}

Generation ConsumerGroup::generation() const {
  Generation generation{number_, protocol_type_, protocol_, leader_, {}};
  for (const auto& [id, member] : members_) generation.members.push_back(member.said);
  return generation;
}

// Assignments.

void ConsumerGroup::sync(Instant now, uint64_t ticket, SyncRequest request) {
  const Answer<Member*> found = find_current(now, request);
  if (!found) return refuse_sync(ticket, found.error());
  Member* const member = *found;
  if (state_ == State::joining) return refuse_sync(ticket, LogError::rebalancing);
  if (request.protocol_type.value_or(protocol_type_) != protocol_type_ ||
      request.protocol_name.value_or(protocol_) != protocol_)
    return refuse_sync(ticket, LogError::protocol_mismatch);
  member->owes_sync = false;
  if (state_ == State::stable) return answer_sync(now, ticket, *member);
  if (request.member_id == leader_) {
    size_t size = metadata_bytes();
    for (const auto& each : request.assignments) size += each.assignment.bytes.size();
    if (size > metadata_bytes_max) return refuse_sync(ticket, LogError::group_full);
  }
  if (member->syncing) refuse_sync(*member->syncing, LogError::rebalancing);
  member->syncing = ticket;
  if (request.member_id != leader_) return;
  assign(std::move(request.assignments));
  for (auto& [id, each] : members_)
    if (each.syncing) answer_sync(now, *std::exchange(each.syncing, {}), each);
}

void ConsumerGroup::assign(std::vector<SyncRequest::Assignment> assignments) {
  for (auto& each : assignments)
    if (auto member = members_.find(each.member_id); member != members_.end())
      member->second.said.assignment = std::move(each.assignment);
  state_ = State::stable;
  output_.store = generation();
}

// Members.

Answer<ConsumerGroup::Member*> ConsumerGroup::find(const std::string& id, const std::optional<std::string>& instance) {
  if (instance) {
    auto known = instances_.find(*instance);
    if (known == instances_.end()) return refuse(LogError::unknown_member);
    if (known->second != id) return refuse(LogError::member_replaced);
  }
  auto member = members_.find(id);
  if (member == members_.end()) return refuse(LogError::unknown_member);
  return &member->second;
}

Answer<ConsumerGroup::Member*> ConsumerGroup::find_current(Instant now, const MemberClaim& claim) {
  TRY(Member* const member, find(claim.member_id, claim.group_instance_id));
  if (claim.generation_id != number_) return refuse(LogError::wrong_generation);
  touch(now, *member);
  return member;
}

LogError ConsumerGroup::heartbeat(Instant now, const MemberClaim& request) {
  if (const Answer<Member*> found = find_current(now, request); !found) return found.error();
  return state_ == State::joining ? LogError::rebalancing : LogError::none;
}

LogError ConsumerGroup::check_commit(Instant now, const CommitRequest& request) {
  // Tools and consumers that choose their partitions themselves have no generation.
  if (request.generation_id < 0 && members_.empty()) return LogError::none;
  if (const Answer<Member*> found = find_current(now, request); !found) return found.error();
  return state_ == State::syncing ? LogError::rebalancing : LogError::none;
}

std::vector<LogError> ConsumerGroup::leave(Instant now, const std::vector<LeavingMember>& leaving) {
  std::vector<LogError> outcomes;
  std::vector<std::string> gone;
  for (const auto& each : leaving) {
    std::string id = each.member_id;
    if (id.empty() && each.group_instance_id)
      if (auto known = instances_.find(*each.group_instance_id); known != instances_.end()) id = known->second;
    const Answer<Member*> member = expected_.erase(id) > 0 ? nullptr : find(id, each.group_instance_id);
    if (member.value_or(nullptr) != nullptr && std::ranges::find(gone, id) == gone.end()) gone.push_back(id);
    outcomes.push_back(member ? LogError::none : member.error());
  }
  remove(now, gone);
  return outcomes;
}

void ConsumerGroup::remove(Instant now, const std::vector<std::string>& ids) {
  for (const std::string& id : ids) {
    const auto gone = members_.extract(id);
    const Member& member = gone.mapped();
    if (member.joining) refuse_join(*member.joining, LogError::unknown_member, id);
    if (member.syncing) refuse_sync(*member.syncing, LogError::unknown_member);
    if (member.said.instance_id) instances_.erase(*member.said.instance_id);
  }
  if (!ids.empty() && state_ != State::joining) rebalance(now);
  form(now);
}

void ConsumerGroup::touch(Instant now, Member& member) { member.expires = now + from_ms(member.said.session_ms); }

// Time.

void ConsumerGroup::advance(Instant now) {
  std::erase_if(expected_, [&](const auto& entry) { return entry.second <= now; });
  std::vector<std::string> gone;
  const bool syncs_are_due = (state_ == State::syncing || state_ == State::stable) && sync_end_ <= now;
  for (const auto& [id, member] : members_)
    if ((!member.waits() && member.expires <= now) || (member.owes_sync && syncs_are_due)) gone.push_back(id);
  remove(now, gone);
}

Instant ConsumerGroup::next_deadline() const {
  Instant next = Instant::never();
  for (const auto& [id, expires] : expected_) next = std::min(next, expires);
  bool all_joined = expected_.empty();
  for (const auto& [id, member] : members_) {
    if (!member.waits()) next = std::min(next, member.expires);
    if (member.owes_sync) next = std::min(next, sync_end_);
    all_joined &= member.joining.has_value();
  }
  if (state_ == State::joining) next = std::min(next, all_joined ? std::min(quiet_until_, join_end_) : join_end_);
  return next;
}

// Answers.

void ConsumerGroup::answer_join(Instant now, uint64_t ticket, Member& member, bool skip_assignment) {
  JoinAnswer response;
  response.generation_id = number_;
  response.protocol_type = protocol_type_;
  response.protocol_name = protocol_;
  response.leader = leader_;
  response.skip_assignment = skip_assignment;
  response.member_id = member.said.id;
  if (member.said.id == leader_)
    for (const auto& [id, each] : members_) {
      const GroupProtocol* chosen = find_protocol(each.said, protocol_);
      response.members.push_back({id, each.said.instance_id, chosen ? chosen->metadata : kafka::Blob()});
    }
  touch(now, member);
  output_.joined.emplace_back(ticket, std::move(response));
}

void ConsumerGroup::refuse_join(uint64_t ticket, LogError error, const std::string& member_id) {
  output_.joined.emplace_back(ticket, JoinAnswer{.error = error, .member_id = member_id});
}

void ConsumerGroup::answer_sync(Instant now, uint64_t ticket, Member& member) {
  SyncAnswer response;
  response.protocol_type = protocol_type_;
  response.protocol_name = protocol_;
  response.assignment = member.said.assignment;
  touch(now, member);
  output_.synced.emplace_back(ticket, std::move(response));
}

void ConsumerGroup::refuse_sync(uint64_t ticket, LogError error) {
  output_.synced.emplace_back(ticket, SyncAnswer{.error = error});
}

// For people.

const char* ConsumerGroup::state_name() const {
  switch (state_) {
    case State::empty:
      return "Empty";
    case State::joining:
      return "PreparingRebalance";
    case State::syncing:
      return "CompletingRebalance";
    case State::stable:
      return "Stable";
  }
  return "Unknown";
}

GroupDescription ConsumerGroup::describe() const {
  GroupDescription group;
  group.state = state_name();
  group.protocol_type = protocol_type_;
  if (state_ == State::stable) group.protocol = protocol_;
  for (const auto& [id, member] : members_) {
    auto& described = group.members.emplace_back();
    described.member_id = id;
    described.group_instance_id = member.said.instance_id;
    described.client_id = member.said.client_id;
    described.client_host = member.said.client_host;
    if (state_ != State::stable) continue;
    if (const auto* chosen = find_protocol(member.said, protocol_)) described.metadata = chosen->metadata;
    described.assignment = member.said.assignment;
  }
  return group;
}

bool ConsumerGroup::subscribed(std::string_view topic) const {
  if (protocol_type_ != consumer_protocol) return false;
  for (const auto& [id, member] : members_)
    for (const auto& protocol : member.said.protocols) {
      int16_t version = 0;
      std::vector<std::string> topics;
      kafka::Decoder(protocol.metadata.bytes, 0, false)(version, topics);
      if (std::ranges::find(topics, topic) != topics.end()) return true;
    }
  return false;
}

size_t ConsumerGroup::metadata_bytes() const {
  size_t bytes = 0;
  for (const auto& [id, member] : members_)
    bytes += metadata_bytes_of(member.said.protocols) + member.said.assignment.bytes.size();
  return bytes;
}

size_t ConsumerGroup::bytes() const {
  size_t bytes = sizeof *this + protocol_type_.size() + protocol_.size() + leader_.size();
  for (const auto& [id, expires] : expected_) bytes += node_bytes + id.size();
  for (const auto& [id, member] : members_) bytes += member.said.bytes();
  return bytes;
}

const ConsumerGroup::Member* ConsumerGroup::member_of(const JoinRequest& request) const {
  const auto instance = request.group_instance_id ? instances_.find(*request.group_instance_id) : instances_.end();
  const auto member = members_.find(instance == instances_.end() ? request.member_id : instance->second);
  return member == members_.end() ? nullptr : &member->second;
}

size_t ConsumerGroup::bytes_after(const Joining& by, const JoinRequest& request) const {
  Generation::Member joined;
  joined.id = request.member_id.empty() ? by.new_id : request.member_id;
  joined.instance_id = request.group_instance_id;
  joined.client_id = by.client_id;
  joined.client_host = by.client_host;
  const size_t protocol_bytes = request.protocols.size() * sizeof(GroupProtocol) + metadata_bytes_of(request.protocols);
  const size_t with_joined = bytes() + joined.bytes() + protocol_bytes;
  const Member* replaced = member_of(request);
  if (replaced == nullptr) return with_joined;
  return with_joined - replaced->said.bytes() + replaced->said.assignment.bytes.size();
}

size_t ConsumerGroup::bytes_after(const SyncRequest& request) const {
  size_t after = bytes();
  const bool assigns = state_ == State::syncing && request.member_id == leader_;
  if (!assigns) return after;
  for (const auto& each : request.assignments) after += each.assignment.bytes.size();
  return after;
}

}  // namespace asterism::log
