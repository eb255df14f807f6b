// What OffsetCommit and TxnOffsetCommit have in common.
#pragma once

#include "services/log/kafka/connected_client.h"
#include "services/log/kafka/messages/group.h"
#include "services/log/partitions/partitioned_log.h"

namespace asterism::kafka {

/// Checks the client's permissions on the group and on each topic, and commits at the group's coordinator on this node.
/// `in` is null outside a transaction. The client and `in` must outlive the task.
/// `knows_member_epochs` is for OffsetCommit from version 9 on, and has no effect in a transaction.
Task<OffsetCommitResponse> commit_offsets(log::PartitionedLog& log, const Client& client, OffsetCommitRequest request,
                                          const log::Coordinator::InTransaction* in, bool knows_member_epochs = false);

}  // namespace asterism::kafka
