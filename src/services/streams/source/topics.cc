#include "services/streams/source/topics.h"

namespace asterism::streams {

Task<Result<RecordPage>> read_partition(TopicAccess& access, const Entry& source, Bytes topic_id, int32_t partition,
                                        uint64_t offset) {
  const std::string &topic = source.definition.source().topic(), &user = source.relation->owner;
  RecordPage page{.partition = partition, .first = offset};
  Result<TopicAccess::Records> read = co_await access.read(user, topic, partition, offset);
  if (read) {
    page.records = std::move(read->records);
    page.next = read->next;
  } else if (read.error().code == ErrorCode::invalid_argument) {
    CO_TRY(const TopicAccess::Offsets offsets, co_await access.wait(user, topic, partition, offset, 0s));
    page.next = offsets.start;
    page.is_gap = true;
  } else {
    co_return fail(read.error());
  }
  CO_TRY(const TopicAccess::Description now, co_await access.describe(user, topic, Permission::read));
  if (now.id != topic_id) co_return fail(ErrorCode::unavailable, "topic {} was deleted and created again", topic);
  // A leader that was replaced and has not heard of it lacks the latest records.
  if (page.next <= offset)
    co_return fail(ErrorCode::unavailable, "partition {} of topic {} has no record at offset {}", partition, topic,
                   offset);
  co_return page;
}

}  // namespace asterism::streams
