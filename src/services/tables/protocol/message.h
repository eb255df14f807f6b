// All messages of the CQL native protocol, requests and responses, in both directions.
#pragma once

#include "services/tables/protocol/protocol.h"
#include "services/tables/protocol/request.h"
#include "services/tables/protocol/response.h"
#include "services/tables/protocol/rows.h"
#include "services/tables/protocol/wire_type.h"
