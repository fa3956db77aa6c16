/*
 * Keys: who has one is the user that it was made for. A key is "plk1_" and 32 random bytes in
 * base64url. Only its fingerprint, the SHA-256 of that text, is kept and sent on, so that no log,
 * answer or backup has a secret.
 */
#ifndef BASE_KEY_H
#define BASE_KEY_H

#include "base/crypto/crypto.h"

enum { LOGIN_KEY_BYTES = 48, LOGIN_KEY_TEXT_BYTES = LOGIN_KEY_BYTES + 1 };

/* False where the text can be no key: then nobody needs to look for it. */
bool key_fingerprint(struct text key, struct digest *fingerprint);

/*
 * The same from an Authorization header: "Bearer KEY" (RFC 6750, 2.1), or Basic with the key as
 * password, behind any name of up to 256 bytes (RFC 7617).
 */
bool key_authorization(struct text header, struct digest *fingerprint);

/* A new key, with a terminator. */
void key_draw(char key[LOGIN_KEY_TEXT_BYTES]);

#endif
