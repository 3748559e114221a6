using System.Diagnostics;

namespace Buoy.Balancer.Tests.Control;

/// <summary>The program on machines that are not as this one: in namespaces of its own.</summary>
public sealed class MachineTests
{
    private const string Timeouts = "defaults\n  timeout connect 1s\n  timeout client 1s\n  timeout server 1s\n";
    private const string Frontend = "frontend f\n  bind 127.0.0.1:1\n  default_backend b\n";

    [Fact]
    public void HostName_WithADomain_IsThePeersWholeName()
    {
        string said = Check($"{Timeouts}peers mesh\n  peer lb1.example.com 127.0.0.1:7099\n{Frontend}backend b\n  "
            + "server s 127.0.0.1:1\n",
            "unshare", "-u", "hostname lb1.example.com");
        Assert.Equal("Configuration file is valid", said.Trim());
    }

    [Fact]
    public void CheckOverTls_WithoutOpenSsl_SaysWhatToInstall()
    {
        string hide = HideOpenSsl();
        string file = $"{Timeouts}{Frontend}backend b\n  server s 127.0.0.1:1 check{{0}}\n";
        string said = Check(string.Format(file, " check-ssl verify none"), "unshare", "-m", hide);
        Assert.Contains(
            "'server b/s' : TLS needs OpenSSL 3, and libssl.so.3 cannot be loaded", said, StringComparison.Ordinal);
        Assert.Contains("package libssl3", said, StringComparison.Ordinal);
        Assert.Equal("Configuration file is valid", Check(string.Format(file, ""), "unshare", "-m", hide).Trim());
    }

    [Theory]
    [InlineData("sha1")]
    [InlineData("sha2")]
    [InlineData("digest(sha3-256)")]
    [InlineData("hmac(sha256,YQ==)")]
    [InlineData("jwt_verify(HS256,secret)")]
    [InlineData("aes_gcm_enc(128,YQ==,YQ==,txn.a)")]
    public void Converter_WithoutOpenSsl_IsRefusedWithWhatToInstall(string converter)
    {
        string said = Check($"{Timeouts}{Frontend}  tcp-request content set-var(txn.a) src,{converter}\nbackend b\n",
            "unshare", "-m", HideOpenSsl());
        Assert.Matches(@"cfg:8\].* cannot run here: .*package libssl3", said);
    }

    /// <summary>The command that takes the library away, in a mount namespace.</summary>
    internal static string HideOpenSsl()
    {
        string library = File.ReadLines("/proc/self/maps").Select(l => l.Split(' ')[^1]).FirstOrDefault(
            p => p.EndsWith("/libssl.so.3", StringComparison.Ordinal))
            ?? new[] { "/usr/lib/x86_64-linux-gnu", "/usr/lib/aarch64-linux-gnu", "/usr/lib64", "/usr/lib" }.Select(
                f => f + "/libssl.so.3")
                .FirstOrDefault(File.Exists) ?? "";
        Assert.SkipUnless(library.Length > 0, "OpenSSL 3 is not installed");
        return $"mount --bind /dev/null {library}";
    }

    /// <summary>What <c>-c</c> says in a new namespace, after a preparation there.</summary>
    private static string Check(string configuration, string program, string kind, string first)
    {
        Assert.SkipUnless(Environment.UserName == "root", "namespaces need root");
        string buoy = Environment.GetEnvironmentVariable("BUOY_PROGRAM") is { Length: > 0 } named
            ? named : Path.Combine(SharedData.Repository, "out", "buoy");
        Assert.SkipUnless(File.Exists(buoy), "the program is not built: ./buoy build, or BUOY_PROGRAM");
        using var scratch = new Scratch();
        File.WriteAllText(scratch["cfg"], configuration);
        using var p = Process.Start(new ProcessStartInfo(SharedData.RequireProgram(program),
            [kind, "sh", "-c",
                $"{first} && exec {buoy} balancer -c -f {scratch["cfg"]} 2>&1"]) { RedirectStandardOutput = true })!;
        string said = p.StandardOutput.ReadToEnd();
        p.WaitForExit();
        return said;
    }
}
