using System.Text;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Http;

namespace Buoy.Balancer.Filters;

/// <summary>
/// Decides which responses are compressed, and with which algorithm: first by what the request accepts, then by the
/// response's headers (configuration manual 4.2 "compression algo" has the list of conditions).
/// </summary>
internal static unsafe class CompressionChoice
{
    private static readonly SampleArgument EncodingName = new(ArgumentType.Text, "content-encoding");
    private static readonly SampleArgument TransferName = new(ArgumentType.Text, "transfer-encoding");
    private static readonly SampleArgument VaryName = new(ArgumentType.Text, "vary");
    private static readonly SampleArgument VaryValue = new(ArgumentType.Text, "Accept-Encoding");
    private static readonly SampleArgument Chunked = new(ArgumentType.Text, "chunked");
    private static readonly SampleArgument Gzip = new(ArgumentType.Text, "gzip");
    private static readonly SampleArgument Deflate = new(ArgumentType.Text, "deflate");

    /// <summary>
    /// Chooses the algorithm for the response to this request. With offload, it also removes Accept-Encoding from the
    /// request.
    /// </summary>
    public static CompressionAlgorithm Choose(HttpMessage request, CompressionConfig config, bool offload)
    {
        if (config.Algorithms.Count == 0 || request.Minor == 0 || IsOldBrowser(request))
        {
            return CompressionAlgorithm.None;
        }

        var best = CompressionAlgorithm.None;
        int bestQuality = 0;
        for (int i = request.Find("accept-encoding"u8); i >= 0; i = request.Find("accept-encoding"u8, i + 1))
        {
            var value = request.Lines[i].ValueBytes;
            foreach (var range in value.Split((byte)','))
            {
                var token = AcceptedEncodings.Split(value[range], out int quality);
                if (quality <= bestQuality)
                {
                    continue;
                }

                var found = Find(config.Algorithms, token);
                if (found != CompressionAlgorithm.None)
                {
                    best = found;
                    bestQuality = quality;
                }
            }
        }

        if (best != CompressionAlgorithm.None)
        {
            if (offload)
            {
                RemoveAll(request, "accept-encoding"u8);
            }

            return best;
        }

        if (config.Algorithms.Contains(CompressionAlgorithm.Identity))
        {
            return CompressionAlgorithm.Identity;
        }

        return best;
    }

    /// <summary>
    /// Changes the message's headers for a compressed body. Returns false, and changes nothing, if the message is not
    /// to be compressed.
    /// </summary>
    public static bool Begin(
        SampleScope scope, CompressionAlgorithm algorithm, CompressionConfig config, bool response = true)
    {
        var m = response ? scope.Response : scope.Request;
        if (m.Minor == 0 || (response && m.Status is < 200 or > 203))
        {
            return false;
        }

        if (!IsFramed(m, out bool chunked) || !TypeMatches(m, config) || IsShort(m, config))
        {
            return false;
        }

        if (m.Find("content-encoding"u8) >= 0 || ForbidsTransform(m) || !TagAllows(m, out int tag))
        {
            return false;
        }

        if (tag >= 0 && algorithm != CompressionAlgorithm.Identity)
        {
            Weaken(scope, ref m.Lines[tag]);
        }

        if (!chunked)
        {
            RemoveAll(m, "content-length"u8);
            m.Add(TransferName.Data, TransferName.Length, Chunked.Data, Chunked.Length, KnownField.TransferEncoding);
        }

        if (response)
        {
            AddVary(scope, m);
        }

        if (algorithm != CompressionAlgorithm.Identity)
        {
            var name = algorithm == CompressionAlgorithm.Gzip ? Gzip : Deflate;
            m.Add(EncodingName.Data, EncodingName.Length, name.Data, name.Length);
        }

        return true;
    }

    /// <summary>Returns the algorithm's name, as <c>res.comp_algo</c> reports it.</summary>
    public static string Name(CompressionAlgorithm algorithm) => algorithm switch
    {
        CompressionAlgorithm.Identity => "identity", CompressionAlgorithm.Gzip => "gzip",
        CompressionAlgorithm.Deflate => "deflate", CompressionAlgorithm.RawDeflate => "raw-deflate", _ => "",
    };

    private static CompressionAlgorithm Find(IReadOnlyList<CompressionAlgorithm> algorithms, ReadOnlySpan<byte> token)
    {
        for (int i = 0; i < algorithms.Count; i++)
        {
            var a = algorithms[i];
            var name = a switch
            {
                CompressionAlgorithm.Gzip => "gzip"u8, CompressionAlgorithm.Identity => "identity"u8, _ => "deflate"u8,
            };
            if (token.SequenceEqual("*"u8) || Ascii.EqualsIgnoreCase(token, name))
            {
                return a;
            }
        }

        return CompressionAlgorithm.None;
    }

    /// <summary>
    /// Mozilla/4 browsers cannot be trusted with compression, except for Internet Explorer 7 to 9, and 6 with Service
    /// Pack 2. These are recognized at fixed offsets in the User-Agent.
    /// </summary>
    private static bool IsOldBrowser(HttpMessage request)
    {
        const int NameAt = 25;
        const int VersionAt = 30;
        const int PackAt = 51;
        int i = request.Find("user-agent"u8);
        if (i < 0)
        {
            return false;
        }

        var agent = request.Lines[i].ValueBytes;
        if (!agent.StartsWith("Mozilla/4"u8))
        {
            return false;
        }

        if (agent.Length <= VersionAt || !agent[NameAt..].StartsWith("MSIE "u8))
        {
            return true;
        }

        return agent[VersionAt] is < (byte)'6' or > (byte)'9'
            || (agent[VersionAt] == '6' && (agent.Length < PackAt + 3 || !agent[PackAt..].StartsWith("SV1"u8)));
    }

    /// <summary>Returns true if the body's end can be recognized, and the body is not declared to be empty.</summary>
    private static bool IsFramed(HttpMessage m, out bool chunked)
    {
        int coding = m.Find("transfer-encoding"u8);
        chunked = coding >= 0;
        int length = m.Find("content-length"u8);
        return chunked || m.IsUnsized || (length >= 0 && !m.Lines[length].ValueBytes.SequenceEqual("0"u8));
    }

    private static bool IsShort(HttpMessage m, CompressionConfig config)
    {
        int i = m.Find("content-length"u8);
        return i >= 0 && long.TryParse(m.Lines[i].ValueBytes, out long length) && length < config.Smallest;
    }

    private static bool TypeMatches(HttpMessage m, CompressionConfig config)
    {
        int i = m.Find("content-type"u8);
        if (i < 0)
        {
            return config.Types.Count == 0;
        }

        var type = m.Lines[i].ValueBytes;
        if (type.Length >= "multipart".Length && Ascii.EqualsIgnoreCase(type[.."multipart".Length], "multipart"u8))
        {
            return false;
        }

        for (int n = 0; n < config.Types.Count; n++)
        {
            string t = config.Types[n];
            if (type.Length >= t.Length && Ascii.EqualsIgnoreCase(type[..t.Length], t))
            {
                return true;
            }
        }

        return config.Types.Count == 0;
    }

    private static bool ForbidsTransform(HttpMessage m)
    {
        for (int i = m.Find("cache-control"u8); i >= 0; i = m.Find("cache-control"u8, i + 1))
        {
            var value = m.Lines[i].ValueBytes;
            foreach (var range in value.Split((byte)','))
            {
                if (Ascii.EqualsIgnoreCase(HttpHead.Trim(value[range]), "no-transform"u8))
                {
                    return true;
                }
            }
        }

        return false;
    }

    /// <summary>
    /// Returns true if the message has no ETag, or exactly one that is well-formed. <paramref name="at"/> is the index
    /// of that header, or -1 if there is none.
    /// </summary>
    private static bool TagAllows(HttpMessage m, out int at)
    {
        at = m.Find("etag"u8);
        if (at < 0)
        {
            return true;
        }

        var tag = m.Lines[at].ValueBytes;
        if (tag.StartsWith("W/"u8))
        {
            tag = tag[2..];
        }

        return tag.Length >= 2 && tag[0] == '"' && tag[^1] == '"' && m.Find("etag"u8, at + 1) < 0;
    }

    /// <summary>
    /// Adds Accept-Encoding to Vary. An existing header is extended, because some caches read only one Vary line.
    /// </summary>
    private static void AddVary(SampleScope scope, HttpMessage m)
    {
        int last = -1;
        for (int at = m.Find("vary"u8); at >= 0; at = m.Find("vary"u8, at + 1))
        {
            last = at;
            var list = m.Lines[at].ValueBytes;
            foreach (var part in list.Split((byte)','))
            {
                if (Ascii.EqualsIgnoreCase(list[part].Trim(" \t"u8), "accept-encoding"u8))
                {
                    return;
                }
            }
        }

        int before = last < 0 ? 0 : m.Lines[last].ValueLength;
        byte* p = last < 0 ? null : scope.Temporary.Take(before + 1 + VaryValue.Length);
        if (p == null)
        {
            m.Add(VaryName.Data, VaryName.Length, VaryValue.Data, VaryValue.Length);
            return;
        }

        ref var line = ref m.Lines[last];
        Buffer.MemoryCopy(line.Value, p, before, before);
        p[before] = (byte)',';
        Buffer.MemoryCopy(VaryValue.Data, p + before + 1, VaryValue.Length, VaryValue.Length);
        line.Value = before == 0 ? p + 1 : p;
        line.ValueLength += (before == 0 ? 0 : 1) + VaryValue.Length;
    }

    /// <summary>Makes a strong ETag weak. A strong one identifies the exact bytes, which compression changes.</summary>
    private static void Weaken(SampleScope scope, ref HeaderLine line)
    {
        byte* p = line.Value[0] == 'W' ? null : scope.Temporary.Take(line.ValueLength + 2);
        if (p != null)
        {
            p[0] = (byte)'W';
            p[1] = (byte)'/';
            Buffer.MemoryCopy(line.Value, p + 2, line.ValueLength, line.ValueLength);
            line.Value = p;
            line.ValueLength += 2;
        }
    }

    private static void RemoveAll(HttpMessage m, ReadOnlySpan<byte> name)
    {
        for (int i = m.Find(name); i >= 0; i = m.Find(name, i))
        {
            m.RemoveAt(i);
        }
    }
}
