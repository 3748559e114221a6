using System.IO.Hashing;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Http;

namespace Buoy.Balancer.Filters.Caching;

/// <summary>
/// Distinguishes the cached responses for one URL by their content coding and by a hash of the request's Referer. These
/// are None and 0 if the response does not vary by them (configuration manual 6.2.1 "process-vary").
/// </summary>
internal readonly record struct VaryKey(ContentCodings Coding, uint Referer)
{
    public bool ByOrigin { get; private init; }

    /// <summary>
    /// Returns the key of a response, or null if it varies by an unsupported header or has an unknown coding.
    /// </summary>
    public static VaryKey? Of(HttpMessage response, CacheRequest request)
    {
        var key = default(VaryKey);
        for (int i = response.Find("vary"u8); i >= 0; i = response.Find("vary"u8, i + 1))
        {
            var value = response.Lines[i].ValueBytes;
            foreach (var range in value.Split((byte)','))
            {
                var name = HttpHead.Trim(value[range]);
                if (System.Text.Ascii.EqualsIgnoreCase(name, "accept-encoding"u8))
                {
                    var coding = AcceptedEncodings.OfResponse(response);
                    if ((coding & ContentCodings.Unknown) != 0)
                    {
                        return null;
                    }

                    key = key with { Coding = coding };
                }
                else if (System.Text.Ascii.EqualsIgnoreCase(name, "referer"u8))
                {
                    key = key with { Referer = request.Referer };
                }
                else if (System.Text.Ascii.EqualsIgnoreCase(name, "origin"u8))
                {
                    key = key with { ByOrigin = true };
                }
                else if (!name.IsEmpty)
                {
                    return null;
                }
            }
        }

        return key;
    }

    /// <summary>Returns a hash of the request's Referer, which is never 0.</summary>
    public static uint HashReferer(HttpMessage request)
    {
        int i = request.Find("referer"u8);
        return i < 0 ? 1 : XxHash32.HashToUInt32(request.Lines[i].ValueBytes) | 2;
    }

    /// <summary>Returns true if the coding and the Referer match the request. The cache compares the Origin.</summary>
    public bool Fits(CacheRequest request) => (Coding & ~request.Codings) == 0
        && (Referer == 0 || Referer == request.Referer);
}
