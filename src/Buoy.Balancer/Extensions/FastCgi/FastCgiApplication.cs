using Buoy.Balancer.Configuration;
using Buoy.Balancer.Control;
using Buoy.Balancer.Engine.Extensions;
using Buoy.Balancer.Expressions.Conditions;
using Buoy.Balancer.Expressions.Patterns;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;
using Buoy.Balancer.Logging;
using Buoy.Http;
using Buoy.Http.FastCgi;
using Buoy.Http.Http2;

namespace Buoy.Balancer.Extensions.FastCgi;

/// <summary>A <c>set-param</c> line, which has a format, or a <c>pass-header</c> line, which has none.</summary>
internal sealed record ParameterRule(byte[] Name, IFormatString? Format, byte[]? Header, Condition? When);

/// <summary>An <c>fcgi-app</c> section (manual 10.1.1), and the gateway to its servers.</summary>
internal sealed class FastCgiApplication(SourcePlace place) : IGateway, ICheckedGateway
{
    private static readonly byte[] Software = ByteText.Bytes($"HAProxy {CompatibleRelease.Version}");

    public SourcePlace Place => place;

    public byte[]? DocumentRoot { get; set; }

    public byte[] Index { get; set; } = [];

    public ByteRegex? PathInfo { get; set; }

    /// <summary>The rules in reverse order, because the last line wins.</summary>
    public List<ParameterRule> Rules { get; } = [];

    public List<LogTargetConfig> Logs { get; } = [];

    /// <summary>The number by which the logging layer identifies these log targets.</summary>
    public int LogRoute { get; set; }

    public IGatewayChannel Open(GatewayLink link, ServerConfig server) => new FastCgiChannel(this, link);

    public ITranslatedExchange OpenCheck(int bufferSize) => new FastCgiCheck(this, bufferSize);

    /// <summary>
    /// Adds the parameters that derive from the request target. Returns false if its path cannot name a file.
    /// </summary>
    public bool AddTarget(CgiParameters parameters, ReadOnlySpan<byte> target)
    {
        int mark = target.IndexOf((byte)'?');
        var path = target.Length <= 1024 ? stackalloc byte[target.Length] : new byte[target.Length];
        int length = CgiPath.Decode(mark < 0 ? target : target[..mark], path);
        if (length < 0)
        {
            return false;
        }

        Span<ByteGroup> groups = stackalloc ByteGroup[3];
        int count = PathInfo?.Match(path[..length], 0, groups) ?? 0;

        // The script may be empty: "^()(.*)$" hands the whole path to one front controller.
        bool isSplit = count > 1 && groups[1].Start >= 0;
        var script = isSplit ? path.Slice(groups[1].Start, groups[1].Length) : path[..length];
        byte[] index = script.EndsWith("/"u8) ? Index : [];
        parameters.Add("DOCUMENT_ROOT"u8, DocumentRoot);
        parameters.Add("REQUEST_URI"u8, target);
        parameters.Add("QUERY_STRING"u8, mark < 0 ? default : target[(mark + 1)..]);
        parameters.Add("SCRIPT_NAME"u8, script, index);
        parameters.Add("SCRIPT_FILENAME"u8, DocumentRoot, script, index);
        if (isSplit && count > 2 && groups[2] is { Length: > 0 } info)
        {
            parameters.Add("PATH_INFO"u8, path.Slice(info.Start, info.Length));
            parameters.Add("PATH_TRANSLATED"u8, DocumentRoot, path.Slice(info.Start, info.Length));
        }

        return true;
    }

    /// <summary>
    /// Completes the parameters from the forwarded headers, and writes all records that precede the body.
    /// </summary>
    public static void WriteStart(ByteQueue into, CgiParameters parameters, StoredHeaders head)
    {
        parameters.Add("GATEWAY_INTERFACE"u8, "CGI/1.1"u8);
        parameters.Add("SERVER_SOFTWARE"u8, Software);
        parameters.Add("REQUEST_METHOD"u8, head.First);
        parameters.AddHeaders(head.Fields);
        FastCgiRecords.Begin(into);
        parameters.WriteTo(into);
    }
}
