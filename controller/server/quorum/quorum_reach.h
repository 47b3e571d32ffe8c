/* quorum_reach.h - an active controller that no broker can reach hands over.
 *
 * A broker that reaches only standbys sends them pulses without an epoch, and they relay these.
 * If that goes on while the active controller hears no broker at all, it transfers the leadership
 * to the relaying standby.  Brokers that are down send nothing, and the successor is known to hear
 * a broker, so the leadership does not circle.  Earlier releases ignore such pulses. */
#pragma once
#include "controller/server/quorum/quorum.h"

void quorum_relay_pulse(struct quorum *, const Weir__Request *);
/* `contact_us` is when this controller last heard any broker directly. */
void quorum_take_relayed_pulse(struct quorum *, struct visitor *from, int64_t contact_us);
