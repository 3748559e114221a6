using System.CommandLine;
using System.Net;
using System.Text.Json;
using Buoy.Agents;
using Buoy.Balancer.Host;
using Buoy.Catalog;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Features.Floor;
using Buoy.Linux.Files;
using Buoy.Shell.Cluster;

namespace Buoy.Features.Apply.Trials;

/// <summary>The part of <c>buoy explain</c> that takes a URL.</summary>
internal sealed class ExplainUrlCommand
{
    private readonly Option<string> _from = new("--from")
    {
        Description = "with a URL: the client's address (default: a stranger's)", HelpName = "IP",
    };

    private readonly Option<string> _to = new("--to")
    {
        Description = "with a URL: the address that the client connects to (default: the floating IP)", HelpName = "IP",
    };

    private readonly Option<string> _method = new("--method")
    {
        Description = "with a URL: the request's method (default: GET)", HelpName = "METHOD",
    };

    private readonly Option<string[]> _headers = new("--header")
    {
        Description = "with a URL: one more header, as 'Name: value'", HelpName = "TEXT",
    };

    private readonly Option<int?> _revision = new("--revision")
    {
        Description = "with a URL: ask this revision instead of this node's files", HelpName = "N",
    };

    private readonly Option<string> _files = new("--files")
    {
        Description = "with a URL: ask the haproxy.cfg in this directory, without a cluster", HelpName = "DIR",
    };

    private readonly Option<string> _resource = new("--resource")
    {
        Description = "with a URL: the haproxy resource (default: the only one)", HelpName = "ID",
    };

    public Option[] Options => [_from, _to, _method, _headers, _revision, _files, _resource];

    /// <summary>No resource has a slash in its id.</summary>
    public static bool IsUrl(string subject) => subject.Contains('/');

    public int Run(string url, ParseResult parsed, bool isJson)
    {
        var request = new UrlRequest(url)
        {
            From = parsed.GetValue(_from),
            To = parsed.GetValue(_to),
            Method = parsed.GetValue(_method),
            Headers = parsed.GetValue(_headers),
        };
        string? directory = parsed.GetValue(_files);
        var files = new FileRequest(parsed.GetValue(_resource)) { Revision = parsed.GetValue(_revision) };
        bool namesCluster = files.Resource is not null || files.Revision is not null;
        string? conflict = directory is not null && namesCluster ? "--files excludes --revision and --resource" : null;
        if ((ProblemOf(request) ?? conflict) is { } usage)
        {
            Console.Error.WriteLine($"buoy explain: {PrintableText.Of(usage)}");
            return ControlStatus.Usage;
        }

        var report = directory is null ? AskDaemon(files, request) : AskFiles(directory, request);
        if (report.Explanation is not { } explanation)
        {
            Array.ForEach(report.Problem!.Split('\n'), static line => Console.Error.WriteLine($"buoy explain: {line}"));
            return ControlStatus.Error;
        }

        Console.WriteLine(isJson
            ? JsonSerializer.Serialize(explanation, CommandJson.Default.UrlExplanation)
            : string.Join('\n', ExplanationText.Lines(explanation)));
        return 0;
    }

    private static string? ProblemOf(UrlRequest request)
    {
        bool isValid = Uri.TryCreate(request.Url, UriKind.Absolute, out var url) && url.Port > 0
            && url.Scheme is "http" or "https" or "tcp" && request.Url.Contains("://", StringComparison.Ordinal)
            && !request.Url.Any(static c => char.IsControl(c) || char.IsWhiteSpace(c));
        if (!isValid)
        {
            return $"the URL is '{request.Url}', expected http://HOST/PATH, https://HOST/PATH or tcp://HOST:PORT";
        }

        if (url!.UserInfo != "")
        {
            return "the URL has a user; send it with --header 'Authorization: Basic ...'";
        }

        string? address = Array.Find([request.From, request.To], static ip => ip is not null && !IPAddress.IsValid(ip));
        if (address is not null)
        {
            return $"the address is '{address}', expected one of IPv4 or IPv6";
        }

        if (request.Method is { } method && !IsToken(method))
        {
            return $"the method is '{method}', expected a word such as POST";
        }

        string? header = request.Headers?.FirstOrDefault(
            static line => line.Split(':') is not [var name, _, ..] || !IsToken(name) || line.Any(char.IsControl));
        return header is null ? null : $"the header is '{header}', expected 'Name: value'";
    }

    private static bool IsToken(string word) => word != "" && word.All(static c => c is > ' ' and <= '~');

    /// <summary>The daemon knows the balancer's options and environment, and has the revisions.</summary>
    private static CandidateReport AskDaemon(FileRequest files, UrlRequest request)
    {
        using var daemon = new ControlConnection(null);
        try
        {
            string body = JsonSerializer.Serialize(files with { Url = request }, FileJson.Default.FileRequest);
            string json = daemon.Call(FileCommand.Explain, body);
            var response = JsonSerializer.Deserialize(json, FileJson.Default.ListFileResponse)![0];
            return response.Trial ?? new(response.Error);
        }
        catch (CibException e)
        {
            return new($"{ControlConnection.Explain(e)}\nwith --files DIR it needs neither a cluster nor root");
        }
    }

    /// <summary>The directory stands in for /etc/haproxy, so that the paths in the files need no change.</summary>
    private static CandidateReport AskFiles(string directory, UrlRequest request)
    {
        string file = Path.GetFullPath(Path.Combine(directory, Path.GetFileName(BuiltInAgents.BalancerFile)));
        if (!File.Exists(file))
        {
            return new($"{file} does not exist");
        }

        var tree = Directory.CreateTempSubdirectory("buoy-explain-");
        try
        {
            string index = Path.Combine(tree.FullName, "index");
            File.WriteAllBytes(index, InPlaceOfUsualFiles(Path.GetDirectoryName(file)!).ToBytes(index));
            var job = new CandidateJob(["-C", Path.GetDirectoryName(file)!, "-f", file])
            {
                Tree = index,
                Url = request,
            };

            // A checkout has no private keys, and its rules can be tested without them.
            string standIn = $"{CandidateProgram.StandInVariable}={StandInName(request)}";
            return TrialProcess.Run(job, [.. BalancerSetup.Variables, standIn]);
        }
        finally
        {
            tree.Delete(recursive: true);
        }
    }

    /// <summary>With the URL's name, a stand-in also passes <c>strict-sni</c>.</summary>
    private static string StandInName(UrlRequest request) =>
        new Uri(request.Url) is { HostNameType: UriHostNameType.Dns } url ? url.IdnHost : "stand-in.invalid";

    private static FileTree InPlaceOfUsualFiles(string directory)
    {
        const int MaxDepth = 8;
        var options = new EnumerationOptions
        {
            RecurseSubdirectories = true, MaxRecursionDepth = MaxDepth, AttributesToSkip = 0,
        };
        string usual = Path.GetDirectoryName(BuiltInAgents.BalancerFile)!;
        return new(Directory.EnumerateFiles(directory, "*", options).ToDictionary(
            file => Path.Combine(usual, Path.GetRelativePath(directory, file)),
            static file => new TreeEntry(TreeKind.File, file)));
    }
}
