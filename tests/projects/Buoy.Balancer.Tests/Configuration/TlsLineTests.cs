using System.Diagnostics;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.RegularExpressions;

namespace Buoy.Balancer.Tests.Configuration;

/// <summary>
/// What <c>-c</c> says of bind lines with TLS, ours and the original. <c>tls-lines.txt</c> has the lines: a global one,
/// what follows <c>ssl</c>, then the messages and the exit code. Text in braces is a crt-list (without its last line
/// feed after an exclamation mark).
/// </summary>
public sealed partial class TlsLineTests : IDisposable
{
    private static readonly string Lines =
        Path.Combine(SharedData.Repository, "tests/projects/Buoy.Balancer.Tests", "Configuration", "tls-lines.txt");
    private readonly string _folder = Directory.CreateTempSubdirectory("buoy").FullName;

    public TlsLineTests()
    {
        using var one = RSA.Create(2048);
        using var two = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var (from, to) = (DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(7));
        string first = new CertificateRequest("CN=one", one, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1)
            .CreateSelfSigned(from, to).ExportCertificatePem() + "\n";
        string second = new CertificateRequest("CN=two", two, HashAlgorithmName.SHA256)
            .CreateSelfSigned(from, to).ExportCertificatePem() + "\n";
        string key = one.ExportPkcs8PrivateKeyPem() + "\n", other = two.ExportPkcs8PrivateKeyPem() + "\n";
        Directory.CreateDirectory(Path.Combine(_folder, "none"));
        Directory.CreateDirectory(Path.Combine(_folder, "folder"));
        foreach (var (name, text) in ((string, string)[])
            [
                ("one.pem", first + key), ("nokey.pem", first), ("mixed.pem", first + other), ("onlykey.pem", key),
                ("junk.pem", "junk\n"), ("empty.pem", ""), ("folder/one.pem", first + key),
                ("folder/two.pem", second + other), ("bundle.pem.rsa", first + key), ("beside.crt", first),
                ("beside.key", key),
            ])
        {
            File.WriteAllText(Path.Combine(_folder, name), text);
        }
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void Ours_SaysOfEachLine_WhatIsWritten()
    {
        var said = Said(static path =>
        {
            var error = new StringWriter();
            int code = Buoy.Balancer.Host.BalancerProgram.Run(
                ["-c", "-f", path], new Host.FakeParts(), [], new StringWriter(), error);
            return (error.ToString(), code);
        });
        if (Environment.GetEnvironmentVariable("BUOY_REWRITE") == "1")
        {
            File.WriteAllLines(Lines, said);
        }

        Assert.Equal(File.ReadLines(Lines), said);
    }

    [Fact]
    [Long(Tier.Reference)]
    public void Original_GivesEachLine_TheSameVerdict()
    {
        string program = NewestOriginal.Require();
        var said = Said(path =>
        {
            using var process = Process.Start(new ProcessStartInfo(program, ["-c", "-f", path])
            {
                RedirectStandardError = true, RedirectStandardOutput = true,
            })!;
            _ = process.StandardOutput.ReadToEndAsync();
            string error = process.StandardError.ReadToEnd();
            process.WaitForExit();
            return (error, process.ExitCode);
        });
        KnownDifferences.Require(Verdicts(said), Verdicts(File.ReadLines(Lines)));
    }

    private static IEnumerable<string> Verdicts(IEnumerable<string> lines)
    {
        List<string> ofOneLine = [];
        foreach (string line in lines)
        {
            ofOneLine.Add(line);
            if (line.StartsWith("  = ", StringComparison.Ordinal))
            {
                yield return $"{ofOneLine[0]}: {Wording.Verdict(ofOneLine).Replace('\n', ',')}";
                ofOneLine.Clear();
            }
        }
    }

    private List<string> Said(Func<string, (string Error, int Code)> check)
    {
        string path = Path.Combine(_folder, "f.cfg");
        var said = new List<string>();
        foreach (string line in File.ReadLines(Lines).Where(l => !l.StartsWith("  ", StringComparison.Ordinal)))
        {
            string[] parts = line.StartsWith('|') ? ["", line[1..]] : line.Split('|');
            string bind = List().Replace(parts[1], m =>
            {
                string text = m.Groups[1].Value;
                File.WriteAllText(Path.Combine(_folder, "list"), text.StartsWith('!') ? text[1..] : text + "\n");
                return "list";
            });
            File.WriteAllText(path, $"""
                global
                  default-path config
                  {parts[0]}
                defaults
                  mode http
                  timeout client 5s
                  timeout server 5s
                  timeout connect 5s
                frontend f
                  bind :1 ssl {bind}

                """);
            var (error, code) = check(path);
            said.Add(line);
            said.AddRange(Message().Matches(error).Select(m => $"  {m.Groups[1].Value} {m.Groups[2].Value}")
                .Where(m => !m.Contains("found in configuration", StringComparison.Ordinal))
                .Select(m => m.Replace(_folder + "/", "", StringComparison.Ordinal)
                    .Replace("f.cfg:10", "f.cfg:9", StringComparison.Ordinal)
                    .Replace("f.cfg:3", "f.cfg:2", StringComparison.Ordinal)));
            said.Add($"  = {code}");
        }

        return said;
    }

    [GeneratedRegex(@"\{(.*)\}")]
    private static partial Regex List();

    [GeneratedRegex(@"^\[(ALERT|WARNING)\] *\(\d+\) : (?:config : )?(.*?)\s*$", RegexOptions.Multiline)]
    private static partial Regex Message();
}
