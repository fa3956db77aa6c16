/* The currency codes of ISO 4217 by their number of decimals. */
#include "cli/console/iso4217.h"

#include "base/check.h"

#include <string.h>

enum { CODE_BYTES = 3 };

/* Each code is followed by a space. */
static const char *const codes_by_scale[] = {
    [0] = "BIF CLP DJF GNF ISK JPY KMF KRW PYG RWF UGX UYI VND VUV XAF XOF XPF ",
    [2] = "AED AFN ALL AMD ANG AOA ARS AUD AWG AZN BAM BBD BDT BGN BMD BND BOB BOV BRL BSD "
          "BTN BWP BYN BZD CAD CDF CHE CHF CHW CNY COP COU CRC CUC CUP CVE CZK DKK DOP DZD "
          "EGP ERN ETB EUR FJD FKP GBP GEL GHS GIP GMD GTQ GYD HKD HNL HRK HTG HUF IDR ILS "
          "INR IRR JMD KES KGS KHR KPW KYD KZT LAK LBP LKR LRD LSL MAD MDL MGA MKD MMK MNT "
          "MOP MRU MUR MVR MWK MXN MXV MYR MZN NAD NGN NIO NOK NPR NZD PAB PEN PGK PHP PKR "
          "PLN QAR RON RSD RUB SAR SBD SCR SDG SEK SGD SHP SLE SLL SOS SRD SSP STN SVC SYP "
          "SZL THB TJS TMT TOP TRY TTD TWD TZS UAH USD USN UYU UZS VED VES WST XAD XCD XCG "
          "YER ZAR ZMW ZWG ZWL ",
    [3] = "BHD IQD JOD KWD LYD OMR TND ",
    [4] = "CLF UYW ",
};

bool iso4217_scale(struct text code, uint8_t *scale)
{
    for (size_t i = 0; i < ARRAY_COUNT(codes_by_scale) && code.size == CODE_BYTES; i++) {
        for (const char *at = codes_by_scale[i]; at != NULL && *at != '\0'; at += CODE_BYTES + 1) {
            if (memcmp(at, code.data, CODE_BYTES) == 0) {
                *scale = (uint8_t)i;
                return true;
            }
        }
    }
    return false;
}
