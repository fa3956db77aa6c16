/* Two tables from OpenSSL's reasons to sentences; what stands in neither keeps OpenSSL's own words.
 */
#include "base/net/tls_error.h"

#include "base/check.h"
#include "base/net/tls.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509_vfy.h>

enum { FILE_HEAD_BYTES = 16384 }; /* enough for a key that follows a chain of certificates */

#define NO_KEY "the file has no complete private key in PEM: check the path, and copy it again"

struct reason_text {
    long reason;
    const char *text;
};

static const char *reason_find(const struct reason_text *table, size_t count, long reason)
{
    for (size_t i = 0; i < count; i++) {
        if (table[i].reason == reason) {
            return table[i].text;
        }
    }
    return NULL;
}

const char *tls_verify_text(long result)
{
    static const struct reason_text table[] = {
        {X509_V_ERR_CERT_HAS_EXPIRED, "the other side's certificate has expired"},
        {X509_V_ERR_CERT_NOT_YET_VALID, "the other side's certificate is not yet valid"},
        {X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY,
         "the other side's certificate is from an unknown CA"},
        {X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE,
         "the other side's certificate is from an unknown CA"},
        {X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN,
         "the other side's certificate is from an unknown CA"},
        {X509_V_ERR_CERT_SIGNATURE_FAILURE,
         "the other side's certificate has an invalid signature"},
        {X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT, "the other side's certificate is self-signed"},
        {X509_V_ERR_HOSTNAME_MISMATCH, "the other side's certificate does not name the host"},
        {X509_V_ERR_IP_ADDRESS_MISMATCH, "the other side's certificate does not name the address"},
        {X509_V_ERR_INVALID_PURPOSE,
         "the other side's certificate is not valid for this purpose (client or server)"},
    };
    const char *text = reason_find(table, ARRAY_COUNT(table), result);
    return text != NULL ? text : X509_verify_cert_error_string(result);
}

/* Reasons of OpenSSL's SSL part: what we found, then what the other side's alert said. */
static const char *ssl_text(long reason)
{
    static const struct reason_text table[] = {
        {SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE, "the other side sent no certificate"},
        {SSL_R_WRONG_VERSION_NUMBER, "the other side does not speak TLS"},
        {SSL_R_HTTP_REQUEST, "received plain HTTP on a TLS port"},
        {SSL_R_HTTPS_PROXY_REQUEST, "received plain HTTP on a TLS port"},
        {SSL_R_PACKET_LENGTH_TOO_LONG, "the other side does not speak TLS"},
        {SSL_R_UNSUPPORTED_PROTOCOL, "the other side's TLS version is too old"},
        {SSL_R_NO_PROTOCOLS_AVAILABLE, "MaxProtocol or Protocol disables this TLS version"},
        {SSL_R_NO_SHARED_CIPHER, "the two sides have no cipher in common"},
        {SSL_R_DECRYPTION_FAILED_OR_BAD_RECORD_MAC, "a TLS record was corrupted in transit"},
        {SSL_R_TLSV1_ALERT_PROTOCOL_VERSION, "the other side rejected our TLS version"},
        {SSL_R_TLSV13_ALERT_CERTIFICATE_REQUIRED, TLS_CERTIFICATE_REQUIRED},
        {SSL_R_TLSV1_ALERT_UNKNOWN_CA, "the other side does not know our certificate's CA"},
        {SSL_R_TLSV1_ALERT_DECRYPT_ERROR, "the other side could not verify our signature"},
        {SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED, "the other side says our certificate has expired"},
        {SSL_R_SSLV3_ALERT_CERTIFICATE_REVOKED, "the other side says our certificate is revoked"},
        {SSL_R_SSLV3_ALERT_CERTIFICATE_UNKNOWN, "the other side rejected our certificate"},
        {SSL_R_SSLV3_ALERT_BAD_CERTIFICATE, "the other side rejected our certificate"},
        {SSL_R_SSLV3_ALERT_UNSUPPORTED_CERTIFICATE, "the other side rejected our certificate"},
        {SSL_R_TLSV1_ALERT_ACCESS_DENIED, "the other side rejected our certificate"},
        {SSL_R_SSLV3_ALERT_HANDSHAKE_FAILURE, "the other side could not agree on TLS parameters"},
    };
    return reason_find(table, ARRAY_COUNT(table), reason);
}

const char *tls_error_text(unsigned long error)
{
    if (error == 0) {
        return "unknown reason";
    }
    if (ERR_SYSTEM_ERROR(error)) {
        return strerror(ERR_GET_REASON(error));
    }
    const char *text = ERR_GET_LIB(error) == ERR_LIB_SSL ? ssl_text(ERR_GET_REASON(error)) : NULL;
    if (text == NULL) {
        text = ERR_reason_error_string(error);
    }
    return text != NULL ? text : "unknown OpenSSL error";
}

/* OpenSSL gives one reason for most of these. NULL if its own reason says more. */
static const char *content_error(const char *head, size_t size, bool is_key)
{
    enum { DER_SEQUENCE = 0x30, PKCS12_VERSION_END = 8, PKCS7_TYPE_END = 17 };
    if (strspn(head, " \t\r\n") == size) {
        return "the file is empty: copy it again";
    }
    if (head[0] == DER_SEQUENCE && memmem(head, PKCS12_VERSION_END, "\2\1\3", 3) != NULL) {
        return is_key ? "the file is in PKCS#12, not PEM: extract the key with "
                        "`openssl pkcs12 -nocerts -noenc -in FILE -out NEW`"
                      : "the file is in PKCS#12, not PEM: extract the certificates with "
                        "`openssl pkcs12 -nokeys -in FILE -out NEW`";
    }
    /* The type "signed data", also in Base64: Windows labels such a file as a certificate. */
    static const char pkcs7[] = "\x2a\x86\x48\x86\xf7\x0d\x01\x07\x02";
    if (head[0] == DER_SEQUENCE && memmem(head, PKCS7_TYPE_END, pkcs7, sizeof(pkcs7) - 1) != NULL) {
        return is_key ? NO_KEY
                      : "the file is in PKCS#7: extract the certificates with "
                        "`openssl pkcs7 -inform DER -print_certs -in FILE -out NEW`";
    }
    if (!is_key && (strstr(head, "BEGIN PKCS7") != NULL || strstr(head, "KoZIhvcNAQcC") != NULL)) {
        return "the file is in PKCS#7: extract the certificates with "
               "`openssl pkcs7 -print_certs -in FILE -out NEW`";
    }
    if (head[0] == DER_SEQUENCE) {
        return is_key ? "the file is in DER, not PEM: convert it with "
                        "`openssl pkey -inform DER -in FILE -out NEW`"
                      : "the file is in DER, not PEM: convert it with "
                        "`openssl x509 -inform DER -in FILE -out NEW`";
    }
    if (is_key && strstr(head, "ENCRYPTED") != NULL) {
        return "the key has a passphrase, which payledger cannot ask for: remove it with "
               "`openssl pkey -in FILE -out NEW`";
    }
    if (is_key) {
        return NO_KEY;
    }
    return strstr(head, "CERTIFICATE-----") == NULL || ERR_GET_LIB(ERR_peek_error()) == ERR_LIB_PEM
               ? "a certificate in PEM is missing or incomplete: check the path, and copy it again"
               : NULL;
}

const char *tls_file_error(const char *path, bool is_key)
{
    char head[FILE_HEAD_BYTES] = "";
    const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0) {
        return strerror(errno);
    }
    const ssize_t size = pread(fd, head, sizeof(head) - 1, 0); /* a pipe cannot be read again */
    const char *text = size >= 0         ? content_error(head, (size_t)size, is_key)
                       : errno != ESPIPE ? strerror(errno)
                                         : NULL;
    (void)close(fd);
    OPENSSL_cleanse(head, sizeof(head));
    return text != NULL ? text : tls_error_text(ERR_peek_error());
}
