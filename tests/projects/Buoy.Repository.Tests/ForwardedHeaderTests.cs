using System.Text.RegularExpressions;

namespace Buoy.Repository.Tests;

/// <summary>Users copy the examples and the manual, and their servers then believe these headers.</summary>
public sealed class ForwardedHeaderTests
{
    private static readonly string[] Rules =
    [
        "http-request del-header Forwarded", "http-request del-header X-Real-IP",
        "http-request del-header X-Forwarded- -m beg",
        "http-request del-header ^(x.forwarded.|(x.real|x.client|true.client|client).ip$|x.(original|rewrite).ur"
            + "|proxy$) -m reg",
    ];

    [Fact]
    public void Listeners_ThatPassHttpToServers_DropWhatClientsClaim()
    {
        var files = RepositoryFiles.Below(SharedData.Repository)
            .Where(static path => Regex.IsMatch(path, @"^(examples/.*\.cfg|docs/.*\.md|README\.md)$"));
        var listeners = files.SelectMany(HttpListeners).ToList();
        Assert.Contains(listeners, static l => l.Name == "examples/bgp/haproxy.cfg: listen web");
        Assert.Contains(listeners, static l => l.Name == "docs/web-site.md: frontend https");
        Assert.Empty(listeners.Where(static l => Rules.Except(l.Lines).Any()).Select(static l => l.Name));
    }

    /// <summary>A section without <c>bind</c> only adds lines to another one. The manual's mode is HTTP.</summary>
    private static IEnumerable<(string Name, string[] Lines)> HttpListeners(string path)
    {
        string text = File.ReadAllText(Path.Combine(SharedData.Repository, path));
        string usual = path.EndsWith(".md", StringComparison.Ordinal) ? "mode http" : "mode tcp";
        foreach (Match section in Regex.Matches(text, @"(?m)^( *)(defaults|frontend|listen)( \S+)?\n(\1 .*\n|\n)+"))
        {
            string[] lines = section.Value.Split('\n', StringSplitOptions.TrimEntries);
            string mode = Array.Find(lines, static line => line is "mode http" or "mode tcp") ?? usual;
            usual = section.Groups[2].Value == "defaults" ? mode : usual;
            var keywords = lines.Select(static line => line.Split(' ')[0]).ToHashSet();
            bool hasServers = keywords.Overlaps(["server", "server-template", "default_backend", "use_backend"]);
            if (mode == "mode http" && keywords.Contains("bind") && hasServers)
            {
                yield return ($"{path}: {lines[0]}", lines);
            }
        }
    }
}
