// The RPC methods of jobs (400–499).
#pragma once

#include "engine/cluster/rpc.h"

namespace asterism::jobs {

namespace method {
inline constexpr RpcMethod exchange = 400;       // proto::Orders, answered by proto::NodeReport
inline constexpr RpcMethod attempt_ended = 401;  // one way, to the coordinator
inline constexpr RpcMethod job_cleaned = 402;    // one way, from the coordinator
inline constexpr RpcMethod push = 403;           // varints job, attempt and offset, then bytes
inline constexpr RpcMethod fetch = 404;          // varints job, attempt, offset and size
inline constexpr RpcMethod check = 405;          // sized names of programs, answered by what is not enforced
}  // namespace method

}  // namespace asterism::jobs
