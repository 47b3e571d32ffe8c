/* delegations.h - the delegation tokens of an image (KIP-48, KIP-373), sorted by id.
 *
 * Who has a token's HMAC logs in as its owner.  Brokers make the HMAC of the id and their secret
 * whenever they need it, so the metadata log has nothing that lets anybody in.  Names are those of
 * users, without "User:"; times are by the wall clock. */
#pragma once
#include "cluster/records.pb-c.h"
#include "common/meta/meta_rows.h"

must_check enum err delegations_apply(struct meta_rows **, const Weir__DelegationRecord *);
/* Both stay the table's; NULL: there is none.  It may have expired. */
const Weir__DelegationRecord *delegation_at(const struct meta_rows *, int32_t i);
const Weir__DelegationRecord *delegation_find(const struct meta_rows *, struct str id);

bool delegation_may_renew(const Weir__DelegationRecord *, struct str user); /* or end it */

/* Clients take it as it comes.  Ours begins with the id, because they name a token by its HMAC
 * alone; 48 bytes of HMAC-SHA-512 follow. */
#define DELEGATION_HMAC_BYTES 64
void delegation_hmac(struct str secret, struct str id, uint8_t out[DELEGATION_HMAC_BYTES]);
/* False: this secret has not made it. */
must_check bool delegation_id_of(struct str secret, struct str hmac, char id[UUID_TEXT]);
