// The actions of SQS about messages.
#include <boost/json.hpp>

#include "engine/base/digest.h"
#include "engine/base/hash.h"
#include "engine/base/utf8.h"
#include "engine/runtime/slices.h"
#include "engine/runtime/timeout.h"
#include "services/queues/aws/call.h"
#include "services/queues/aws/envelope.h"

namespace asterism::queues::aws {

namespace {

constexpr size_t batch_entries_max = 10, batch_id_bytes_max = 80;
constexpr size_t digested_bytes_per_work = 32;
constexpr std::string_view invalid_value = "InvalidParameterValueException";

using LeaseChange = proto::Command::ChangeLeases::Change;

/// The outcome of each entry of a batch; a single action has one.
using Outcomes = std::vector<Checked<json::object>>;

Checked<std::vector<Parameters>> batch_entries(const Call& call, std::string_view action) {
  std::vector<Parameters> entries = call.parameters.entries("Entries");
  if (entries.empty())
    return fault("EmptyBatchRequest", "There should be at least one {}RequestEntry in the request.", action);
  if (entries.size() > batch_entries_max)
    return fault("TooManyEntriesInBatchRequest", "Maximum number of entries per request are 10. You have sent {}.",
                 entries.size());
  std::set<BytesView> ids;
  for (const Parameters& entry : entries) {
    const BytesView id = entry.text("Id").value_or("");
    if (!is_plain_name(id, batch_id_bytes_max))
      return fault("InvalidBatchEntryId",
                   "A batch entry id can only contain alphanumeric characters, hyphens and underscores. It can be at "
                   "most 80 letters long.");
    if (!ids.insert(id).second) return fault("BatchEntryIdsNotDistinct", "Id {} repeated.", id);
  }
  return entries;
}

json::object batch_answer(const std::vector<Parameters>& entries, Outcomes outcomes) {
  json::array successful, failed;
  for (size_t i = 0; i < entries.size(); ++i) {
    json::object item = outcomes[i] ? std::move(*outcomes[i]) : json::object();
    item["Id"] = *entries[i].text("Id");
    if (!outcomes[i]) {
      item["SenderFault"] = outcomes[i].error().status < 500;
      item["Code"] = outcomes[i].error().code();
      item["Message"] = outcomes[i].error().message;
    }
    (outcomes[i] ? successful : failed).push_back(std::move(item));
  }
  json::object answer;
  answer["Successful"] = std::move(successful);
  answer["Failed"] = std::move(failed);
  return answer;
}

std::string sequence_number(int64_t arrival_us) { return fmt::format("1{:019}", arrival_us); }

// Sending.

struct Outgoing {
  Bytes message{};
  json::object answer{};
};

Checked<BytesView> token_in(const Parameters& entry, std::string_view name) {
  const std::optional<BytesView> token = entry.text(name);
  if (!token || is_token(*token)) return token.value_or("");
  return fault(invalid_value,
               "Value {} for parameter {} is invalid. Reason: {} can only include alphanumeric and punctuation "
               "characters. 1 to 128 in length.",
               *token, name, name);
}

/// What fails a whole batch.
Checked<void> check_ordering(const Parameters& entry, const KnownQueue& queue, bool is_batch) {
  if (!is_fifo(queue.name().name())) return {};
  if (!entry.text("MessageGroupId"))
    return fault(is_batch ? invalid_value : "MissingRequiredParameterException",
                 "The request must contain the parameter MessageGroupId.");
  if (entry.text("MessageDeduplicationId") || queue.attributes.text("ContentBasedDeduplication") == "true") return {};
  return fault(
      invalid_value,
      "The queue should either have ContentBasedDeduplication enabled or MessageDeduplicationId provided explicitly");
}

Checked<proto::SqsEnvelope> envelope_for(const Call& call, const Parameters& entry, BytesView body, bool is_ordered,
                                         json::object& answer) {
  proto::SqsEnvelope envelope;
  envelope.set_sent_us(call.endpoint.now().us);
  if (call.session.user()) envelope.set_sender(call.session.user()->role());
  TRY(*envelope.mutable_group(), token_in(entry, "MessageGroupId"));
  TRY(*envelope.mutable_deduplication_id(), token_in(entry, "MessageDeduplicationId"));
  if (!is_ordered && !envelope.deduplication_id().empty())
    return fault(invalid_value,
                 "Value {} for parameter MessageDeduplicationId is invalid. Reason: The request include parameter that "
                 "is not valid for this queue type.",
                 envelope.deduplication_id());
  if (is_ordered && envelope.deduplication_id().empty()) envelope.set_deduplication_id(to_hex(sha256(body)));
  TRY(*envelope.mutable_attributes(), attributes_in(entry.map("MessageAttributes"), false));
  if (!envelope.attributes().empty()) answer["MD5OfMessageAttributes"] = digest_of(envelope.attributes());
  TRY(const Attributes of_system, attributes_in(entry.map("MessageSystemAttributes"), false));
  for (const auto& each : of_system) {
    if (each.name() != "AWSTraceHeader" || each.type() != "String" || each.value().size() > arguments_bytes_max)
      return fault(invalid_value, "Message system attribute name '{}' is invalid.", each.name());
    envelope.set_trace_header(each.value());
    answer["MD5OfMessageSystemAttributes"] = digest_of(of_system);
  }
  if (envelope.trace_header().empty()) envelope.set_trace_header(call.trace_header);
  return envelope;
}

Checked<Outgoing> prepare_message(const Call& call, const Parameters& entry, const KnownQueue& queue, bool is_batch) {
  const bool is_ordered = is_fifo(queue.name().name());
  TRY(const BytesView body, entry.required("MessageBody"));
  if (!is_xml_text(body))
    return fault("InvalidMessageContents",
                 "Invalid characters found. Valid unicode characters are #x9 | #xA | #xD | #x20 to #xD7FF | #xE000 to "
                 "#xFFFD | #x10000 to #x10FFFF");
  Outgoing outgoing;
  TRY(const proto::SqsEnvelope envelope, envelope_for(call, entry, body, is_ordered, outgoing.answer));
  const int64_t bytes_max = queue.attributes.number("MaximumMessageSize");
  if (std::cmp_greater(body.size() + bytes_of(envelope.attributes()), bytes_max))
    return fault(invalid_value, "One or more parameters {}. Reason: Message must be shorter than {} bytes.",
                 is_batch ? "cannot be validated" : "are invalid", bytes_max);
  TRY(const auto delay, entry.number("DelaySeconds", 0, delay_seconds_max, "DelaySeconds must be >= 0 and <= 900"));
  if (is_ordered && delay.value_or(0) != 0)
    return fault(invalid_value,
                 "Value {} for parameter DelaySeconds is invalid. Reason: The request include parameter that is not "
                 "valid for this queue type.",
                 *delay);
  Message message{.routing_key = queue.name().name(), .body = body, .deduplication_id = envelope.deduplication_id()};
  if (is_ordered) message.group = envelope.group();
  // The leader's clock may be behind this one.
  if (delay && !is_ordered) message.due_us = *delay == 0 ? 0 : envelope.sent_us() + *delay * 1'000'000;
  const std::string id = call.endpoint.new_uuid();
  outgoing.message = encode_with_envelope(message, id, envelope);
  outgoing.answer["MD5OfMessageBody"] = to_hex(md5(body));
  outgoing.answer["MessageId"] = id;
  return outgoing;
}

Task<Checked<Outcomes>> send_entries(Call& call, const std::vector<Parameters>& entries, KnownQueue& queue,
                                     bool is_batch) {
  CO_TRY_STATUS(call.check_disk());
  proto::Command command = queue.command();
  Outcomes outcomes;
  for (const Parameters& entry : entries) {
    CO_TRY_STATUS(check_ordering(entry, queue, is_batch));
    Checked<Outgoing> outgoing = prepare_message(call, entry, queue, is_batch);
    if (!outgoing && !is_batch) co_return std::unexpected(outgoing.error());
    if (outgoing) command.mutable_enqueue()->add_messages(std::move(outgoing->message));
    outcomes.push_back(outgoing ? Checked<json::object>(std::move(outgoing->answer))
                                : std::unexpected(outgoing.error()));
  }
  // Even without messages the group tells whether the queue is as this node knows it.
  command.mutable_enqueue();
  CO_TRY(const proto::Outcome outcome, co_await call.endpoint.broker.groups.propose(std::move(command)));
  if (outcome.missing()) co_return std::unexpected(Error(ErrorCode::not_found, ""));
  uint32_t index = 0;
  int originals = 0;
  for (Checked<json::object>& each : outcomes) {
    if (!each) continue;
    if (std::ranges::count(outcome.refused(), index++) > 0) {
      each = std::unexpected(Fault("OverLimit", "The queue has reached its maximal length.", 503));
      continue;
    }
    ++call.endpoint.broker.published;
    ++queue.expected;
    if (originals == outcome.originals_size()) continue;
    const proto::Original& original = outcome.originals(originals++);
    (*each)["MessageId"] = original.message_id();
    (*each)["SequenceNumber"] = sequence_number(original.arrival_us());
  }
  co_return outcomes;
}

Task<Answer> send_message(Call& call) {
  const std::vector entries{call.parameters};
  co_return co_await call.with_queue(Permission::write, [&](KnownQueue& queue) -> Task<Answer> {
    CO_TRY(Outcomes outcomes, co_await send_entries(call, entries, queue, false));
    co_return std::move(outcomes.front());
  });
}

Task<Answer> send_message_batch(Call& call) {
  CO_TRY(const auto entries, batch_entries(call, "SendMessageBatch"));
  size_t bytes = 0;
  for (const Parameters& entry : entries)
    bytes += entry.text("MessageBody").value_or("").size() +
             bytes_of(attributes_in(entry.map("MessageAttributes"), false).value_or(Attributes()));
  if (bytes > sqs_message_bytes_max)
    co_return fault("BatchRequestTooLong", "Batch requests cannot be longer than {} bytes. You have sent {} bytes.",
                    sqs_message_bytes_max, bytes);
  co_return co_await call.with_queue(Permission::write, [&](KnownQueue& queue) -> Task<Answer> {
    CO_TRY(Outcomes outcomes, co_await send_entries(call, entries, queue, true));
    co_return batch_answer(entries, std::move(outcomes));
  });
}

// Receiving.

/// The queue's id, the handle, and a checksum.
std::string receipt_handle(const KnownQueue& queue, const proto::Handle& handle) {
  Bytes bytes = varint_of(queue.name().id()) + handle.SerializeAsString();
  const uint64_t checksum = xxh3(bytes + queue.name().name());
  ByteWriter(bytes).u64_be(checksum);
  return to_hex(bytes);
}

/// "All", ".*", a name, or a prefix with ".*".
bool is_asked_for(BytesView name, const std::vector<BytesView>& patterns) {
  return std::ranges::any_of(patterns, [&](BytesView pattern) {
    if (pattern.ends_with(".*")) return name.starts_with(pattern.substr(0, pattern.size() - 2));
    return pattern == "All" || pattern == "*" || pattern == name;
  });
}

json::object system_attributes(const Call& call, const KnownQueue& queue, const proto::Leased& leased,
                               const Opened& opened) {
  std::vector<BytesView> asked = call.parameters.texts("AttributeNames");
  std::ranges::copy(call.parameters.texts("MessageSystemAttributeNames"), std::back_inserter(asked));
  json::object chosen;
  if (asked.empty()) return chosen;
  const auto add = [&](BytesView name, const std::string& value) {
    const bool is_asked = std::ranges::count(asked, name) + std::ranges::count(asked, "All") > 0;
    if (is_asked && !value.empty() && is_xml_text(value)) chosen[name] = value;
  };
  const proto::SqsEnvelope& envelope = opened.envelope;
  add("SenderId", envelope.sender().empty() ? Bytes(account) : envelope.sender());
  add("SentTimestamp",
      std::to_string((envelope.sent_us() != 0 ? envelope.sent_us() : leased.handle().arrival_us()) / 1000));
  add("ApproximateReceiveCount", std::to_string(leased.handle().deliveries()));
  add("ApproximateFirstReceiveTimestamp", std::to_string(leased.first_leased_us() / 1000));
  add("MessageGroupId", envelope.group());
  add("AWSTraceHeader", envelope.trace_header());
  if (!opened.died_in.empty()) add("DeadLetterQueueSourceArn", arn_of("sqs", call.region, opened.died_in));
  if (!is_fifo(queue.name().name())) return chosen;
  add("MessageDeduplicationId", envelope.deduplication_id());
  add("SequenceNumber", sequence_number(leased.handle().arrival_us()));
  return chosen;
}

/// For a message of another protocol.
std::string id_by_place(const KnownQueue& queue, const proto::Handle& handle) {
  const Bytes place = key::message(queue.name().id(), handle.place()) + queue.name().name();
  return uuid_of(xxh3(place, handle.arrival_us()), xxh3(place, ~handle.arrival_us()));
}

Checked<json::object> message_json(const Call& call, const KnownQueue& queue, const proto::Leased& leased) {
  TRY(const Opened opened, Opened::from(leased.message()));
  json::object message;
  message["MessageId"] = opened.message_id ? *opened.message_id : id_by_place(queue, leased.handle());
  message["ReceiptHandle"] = receipt_handle(queue, leased.handle());
  message["MD5OfBody"] = to_hex(md5(opened.body));
  message["Body"] = opened.body;
  if (json::object chosen = system_attributes(call, queue, leased, opened); !chosen.empty())
    message["Attributes"] = std::move(chosen);
  const std::vector<BytesView> patterns = call.parameters.texts("MessageAttributeNames");
  Attributes attributes;
  for (const auto& each : opened.envelope.attributes())
    if (is_asked_for(each.name(), patterns)) *attributes.Add() = each;
  if (attributes.empty()) return message;
  message["MD5OfMessageAttributes"] = digest_of(attributes);
  message["MessageAttributes"] = attributes_json(attributes);
  return message;
}

/// False if no message is ready by the deadline.
Task<Result<bool>> expect_messages(Broker& broker, KnownQueue& queue, Instant deadline) {
  if (queue.expected > 0) co_return true;
  // Who gets no turn still asks once.
  Result<Semaphore::Permit> turn;
  if (broker.context.executor.now() < deadline)
    turn = co_await with_deadline(deadline, as_result(queue.asking.acquire()));
  if (queue.expected > 0) co_return true;
  proto::Question question;
  *question.mutable_queue() = queue.name();
  question.set_ready_at_revision(queue.info.definition().revision());
  const uint32_t group = broker.groups.group_of(queue.name());
  CO_TRY(const auto answer, co_await broker.groups.wait(group, question, key::state(queue.name().id()), deadline));
  if (answer) queue.expected = answer->ready();
  co_return answer.has_value();
}

/// For a moment at most. Programs look into the dead-letter queue as soon as a receive has come back empty.
Task<void> await_dead_letter(Broker& broker, const proto::QueueInfo& before) {
  for (Duration pause = 2ms; pause < 200ms; pause *= 2) {
    co_await sleep_for(pause);
    const Result<proto::QueueInfo> now = co_await broker.groups.describe(before.definition().queue());
    if (!now || now->state().published() > before.state().published()) co_return;
  }
}

/// Where the dead-letter queue is gone, messages stay, as in AWS.
Task<Checked<proto::Outcome>> lease_messages(Call& call, const KnownQueue& queue, proto::Command command) {
  QueueGroups& groups = call.endpoint.broker.groups;
  CO_TRY(proto::Outcome outcome, co_await groups.propose(command));
  if (!outcome.lacks_dead_letter_queue() || !outcome.leased().empty()) co_return outcome;
  const auto target = co_await call.endpoint.describe(queue.redrive->queue);
  if (!target && target.error().status >= 500) co_return std::unexpected(target.error());
  if (target) command.mutable_receive()->set_dead_letter_queue(queue.redrive->queue);
  if (!target) command.mutable_receive()->clear_deliveries_max();
  CO_TRY(outcome, co_await groups.propose(std::move(command)));
  if (target && outcome.leased().empty()) co_await await_dead_letter(call.endpoint.broker, (*target)->info);
  co_return outcome;
}

Task<Answer> receive_from(Call& call, KnownQueue& queue) {
  const Parameters& given = call.parameters;
  CO_TRY(const auto most,
         given.number("MaxNumberOfMessages", 1, batch_entries_max, "Must be between 1 and 10, if provided"));
  CO_TRY(const auto wait, given.number("WaitTimeSeconds", 0, wait_seconds_max, "Must be >= 0 and <= 20, if provided"));
  CO_TRY(const auto visibility,
         given.number("VisibilityTimeout", 0, visibility_seconds_max, "Must be >= 0 and <= 43200, if provided"));
  proto::Command command = queue.command();
  proto::Command::Receive& wanted = *command.mutable_receive();
  wanted.set_most(static_cast<uint32_t>(most.value_or(1)));
  wanted.set_lease_ms(visibility.value_or(queue.attributes.number("VisibilityTimeout")) * 1000);
  if (queue.redrive) wanted.set_deliveries_max(queue.redrive->receives_max);
  if (is_fifo(queue.name().name())) {
    CO_TRY(*wanted.mutable_attempt(), token_in(given, "ReceiveRequestAttemptId"));
  }
  Broker& broker = call.endpoint.broker;
  const Instant deadline = call.began + wait.value_or(queue.attributes.number("ReceiveMessageWaitTimeSeconds")) * 1s;
  json::array messages;
  // The messages of an earlier attempt are not ready.
  for (bool must_try = !wanted.attempt().empty(); messages.empty(); must_try = false) {
    // A message that nobody gets would be invisible for its timeout.
    const bool may_wait = queue.expected == 0 && deadline > call.began;
    if (may_wait && call.has_client_gone()) break;
    CO_TRY(const bool are_expected, must_try ? Result<bool>(true) : co_await expect_messages(broker, queue, deadline));
    if (!are_expected || (may_wait && call.has_client_gone())) break;
    queue.expected -= std::min<uint64_t>(queue.expected, wanted.most());
    CO_TRY(const proto::Outcome outcome, co_await lease_messages(call, queue, command));
    queue.expected = outcome.ready();
    Slicer slicer;
    for (const proto::Leased& each : outcome.leased()) {
      co_await slicer.after(each.message().size() / digested_bytes_per_work);
      CO_TRY(json::object message, message_json(call, queue, each));
      messages.push_back(std::move(message));
    }
    // Dead or expired messages may have used up the command's steps.
    if (broker.context.executor.now() >= deadline + (outcome.ready() > 0 ? 2s : 0s)) break;
  }
  broker.delivered += messages.size();
  json::object answer;
  if (!messages.empty()) answer["Messages"] = std::move(messages);
  co_return answer;
}

Task<Answer> receive_message(Call& call) {
  return call.with_queue(Permission::read, [&call](KnownQueue& queue) { return receive_from(call, queue); });
}

// Deleting, and changing the visibility.

Checked<LeaseChange> lease_change_in(const Parameters& entry, const KnownQueue& queue, bool deletes) {
  TRY(const BytesView text, entry.required("ReceiptHandle"));
  LeaseChange change;
  Bytes bytes;
  const bool is_hex = from_hex(text, bytes) && bytes.size() > sizeof(uint64_t);
  ByteReader in(is_hex ? BytesView(bytes).substr(0, bytes.size() - sizeof(uint64_t)) : "");
  in.varint();
  if (!change.mutable_handle()->ParseFromString(Bytes(in.rest())) || receipt_handle(queue, change.handle()) != text)
    return std::unexpected(
        Fault("ReceiptHandleIsInvalid",
              fmt::format(R"(The input receipt handle "{:.200}" is not a valid receipt handle.)", to_utf8(text)), 404));
  if (deletes) return change;
  TRY(const auto seconds, entry.number("VisibilityTimeout", 0, visibility_seconds_max,
                                       "VisibilityTimeout must be an integer between 0 and 43200"));
  if (!seconds)
    return fault("MissingRequiredParameterException", "The request must contain the parameter VisibilityTimeout.");
  change.set_lease_ms(*seconds * 1000);
  return change;
}

Checked<json::object> lease_outcome(const Parameters& entry, int outcome, bool deletes) {
  if (outcome == proto::Outcome::DONE || (outcome == proto::Outcome::GONE && deletes)) return json::object();
  if (outcome == proto::Outcome::TOO_LONG)
    return fault(invalid_value,
                 "Value {} for parameter VisibilityTimeout is invalid. Reason: Total VisibilityTimeout for the message "
                 "is beyond the limit [43200 seconds].",
                 **entry.number("VisibilityTimeout"));
  return fault(invalid_value, "Value {} for parameter ReceiptHandle is invalid. Reason: {}.",
               *entry.text("ReceiptHandle"),
               deletes ? "The receipt handle has expired"
                       : "Message does not exist or is not available for visibility timeout change");
}

/// `batch`: the name of the action, if it is one.
Task<Answer> change_leases(Call& call, bool deletes, std::string_view batch) {
  CO_TRY(const auto entries, batch.empty() ? std::vector{call.parameters} : batch_entries(call, batch));
  Outcomes outcomes;
  CO_TRY_STATUS(co_await call.with_queue(Permission::read, [&](KnownQueue& queue) -> Task<Answer> {
    proto::Command command = queue.command();
    auto& changes = *command.mutable_change_leases()->mutable_changes();
    outcomes.clear();
    for (const Parameters& entry : entries) {
      Checked<LeaseChange> change = lease_change_in(entry, queue, deletes);
      outcomes.push_back(change ? Checked<json::object>() : std::unexpected(change.error()));
      if (change) changes.Add(std::move(*change));
    }
    CO_TRY(const proto::Outcome outcome, co_await call.endpoint.broker.groups.propose(std::move(command)));
    for (int next = 0, i = 0; std::cmp_less(i, entries.size()); ++i)
      if (outcomes[i]) outcomes[i] = lease_outcome(entries[i], outcome.lease_changes(next++), deletes);
    co_return std::nullopt;
  }));
  if (!batch.empty()) co_return batch_answer(entries, std::move(outcomes));
  CO_TRY_STATUS(outcomes.front());
  co_return std::nullopt;
}

}  // namespace

std::span<const Action> message_actions() {
  static constexpr Action all[] = {
      {"SendMessage", send_message},
      {"SendMessageBatch", send_message_batch},
      {"ReceiveMessage", receive_message},
      {"DeleteMessage", [](Call& call) { return change_leases(call, true, ""); }},
      {"DeleteMessageBatch", [](Call& call) { return change_leases(call, true, "DeleteMessageBatch"); }},
      {"ChangeMessageVisibility", [](Call& call) { return change_leases(call, false, ""); }},
      {"ChangeMessageVisibilityBatch",
       [](Call& call) { return change_leases(call, false, "ChangeMessageVisibilityBatch"); }}};
  return all;
}

}  // namespace asterism::queues::aws
