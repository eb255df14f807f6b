// The types of Raft that the headers of this folder name. Services include those headers, and so they include none of
// Raft's.
#pragma once

namespace asterism::raft {

class Host;
struct Configuration;

}  // namespace asterism::raft
