// What OffsetCommit and TxnOffsetCommit have in common.
#pragma once

#include "messaging/kafka/connected_client.h"
#include "messaging/kafka/messages/group.h"
#include "messaging/partitioned_log.h"

namespace asterism::kafka {

/// Checks the client's permissions on the group and on each topic, and commits at the group's coordinator on this node.
/// `in` is null outside a transaction. The client and `in` must outlive the task.
/// `knows_member_epochs` is for OffsetCommit from version 9 on, and has no effect in a transaction.
Task<OffsetCommitResponse> commit_offsets(messaging::PartitionedLog& log, const Client& client,
                                          OffsetCommitRequest request, const messaging::Coordinator::InTransaction* in,
                                          bool knows_member_epochs = false);

}  // namespace asterism::kafka
