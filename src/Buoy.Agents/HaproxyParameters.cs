using System.Net;
using Buoy.Catalog;

namespace Buoy.Agents;

/// <summary>The parameters of ocf:heartbeat:haproxy.</summary>
internal sealed record HaproxyParameters
{
    /// <summary>The path of a real HAProxy, or null for the built-in balancer.</summary>
    public string? BinPath { get; init; }

    public required string ConfFile { get; init; }

    /// <summary>The arguments after <c>-f CONFFILE</c>: a second file, or options that are passed unchanged.</summary>
    public IReadOnlyList<string> Extra { get; init; } = [];

    public required string PidFile { get; init; }

    /// <summary>The URL that the monitor operation requests, or null if there is none.</summary>
    public Uri? StatusUrl { get; init; }

    /// <summary>The given parameter names that this agent does not know.</summary>
    public IReadOnlyList<string> Unknown { get; init; } = [];

    public static HaproxyParameters? Read(AgentRequest request, AgentExecutorOptions options, out Outcome failure)
    {
        var r = new ParameterReader(BuiltInAgents.Haproxy, request.Attributes);
        string own = options.BalancerPidFile
            ?? Path.Combine(options.StateDirectory, request.ResourceId.Replace(':', '-').Replace('/', '-') + ".pid");
        var result = Read(r, own);
        failure = r.Failure ?? default;
        return r.Failure is null ? result : null;
    }

    /// <summary>Reads the parameters. The result is invalid if the reader has a failure afterwards.</summary>
    public static HaproxyParameters Read(ParameterReader r, string defaultPidFile) => new()
    {
        BinPath = Absolute(r, "binpath"),
        ConfFile = Absolute(r, "conffile")!,
        Extra = BalancerArguments.Extra(r.Text("extraconf")),
        PidFile = r.Given("pidfile") is null ? defaultPidFile : Absolute(r, "pidfile")!,
        StatusUrl = ReadUrl(r),
        Unknown = [.. r.Unknown()],
    };

    /// <summary><c>-f CONFFILE</c> and what follows it.</summary>
    public List<string> FileArguments() => ["-f", ConfFile, .. Extra];

    private static string? Absolute(ParameterReader r, string name)
    {
        string? text = r.Text(name);
        if (text is not null && text[0] != '/')
        {
            r.Wrong(name, text, "an absolute path");
        }

        return text;
    }

    private static Uri? ReadUrl(ParameterReader r)
    {
        if (r.Text("statusurl") is not { } text)
        {
            return null;
        }

        if (Uri.TryCreate(text, UriKind.Absolute, out var url) && url.Scheme == "http" && url.UserInfo.Length == 0
            && IPAddress.TryParse(url.Host.Trim('[', ']'), out _))
        {
            return url;
        }

        r.Wrong("statusurl", text, "http://ADDRESS[:PORT]/PATH (neither https nor a host name nor a password)");
        return null;
    }
}
