// Bitcoin's regtest as a service of a node: one chain for each node, which know one another by Bitcoin's protocol only.
#pragma once

#include "front/service/service.h"

namespace asterism::bitcoin {

/// Ports: "bitcoin" for JSON-RPC, "bitcoin_p2p" for peers, "bitcoin_zmq" and "bitcoin_zmq_tx" for notifications. It is
/// a NodeData too.
std::unique_ptr<Service> make_bitcoin_service(ServiceContext context);

}  // namespace asterism::bitcoin
