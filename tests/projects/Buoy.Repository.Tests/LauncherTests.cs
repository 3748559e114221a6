using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Buoy.Repository.Tests;

/// <summary><c>./buoy</c> on a machine that has nothing but git, curl and a compiler.</summary>
public sealed class LauncherTests
{
    private static readonly string[] Tools =
    [
        "bash", "sh", "env", "curl", "grep", "mktemp", "rm", "mkdir", "cat", "id", "stat", "dirname", "uname", "touch",
        "find", "chmod", "gcc", "ip", "dirname", "printf",
    ];

    /// <summary>An install script whose SDK "publishes" a program that tells its arguments.</summary>
    private const string Script = """
        while [ "$1" != --install-dir ]; do shift; done
        mkdir -p "$2"
        cat >"$2/dotnet" <<'SDK'
        #!/bin/sh
        case "$1" in
        --list-sdks) echo "11.0.100 [here]" ;;
        publish)
          while [ "$1" != -o ]; do shift; done
          mkdir -p "$2"; printf '#!/bin/sh\necho "ran $*"\n' >"$2/buoy"; chmod 755 "$2/buoy" ;;
        esac
        SDK
        chmod 755 "$2/dotnet"
        """;

    [Fact]
    public async Task Launcher_WithoutTheSdk_FetchesItOnce()
    {
        string folder = Directory.CreateTempSubdirectory("buoy-launcher-").FullName;
        string tools = Directory.CreateDirectory(Path.Combine(folder, "bin")).FullName;
        foreach (string tool in Tools.Distinct())
        {
            File.CreateSymbolicLink(Path.Combine(tools, tool), SharedData.RequireProgram(tool));
        }

        Directory.CreateDirectory(Path.Combine(folder, "src"));
        File.Copy(Path.Combine(SharedData.Repository, "buoy"), Path.Combine(folder, "buoy"));
        using var web = new TcpListener(IPAddress.Loopback, 0);
        web.Start();
        var served = Serve(web);
        string[] first = Run(folder, tools, $"http://{web.LocalEndpoint}/install.sh");
        Assert.Contains("ran demo --json", first);
        Assert.Contains(first, static l => l.Contains("the .NET 11 SDK is missing: fetching it into"));
        await served;

        File.Delete(Path.Combine(folder, "out/buoy"));
        string[] second = Run(folder, tools, "http://127.0.0.1:9/nobody");
        Assert.Contains("ran demo --json", second);
        Assert.DoesNotContain(second, static l => l.Contains("missing"));
        Directory.Delete(folder, recursive: true);
    }

    private static async Task Serve(TcpListener web)
    {
        using var client = await web.AcceptTcpClientAsync();
        var stream = client.GetStream();
        _ = await stream.ReadAsync(new byte[4096]);
        await stream.WriteAsync(Encoding.ASCII.GetBytes(
            $"HTTP/1.0 200 OK\r\nContent-Length: {Script.Length}\r\n\r\n{Script}"));
    }

    private static string[] Run(string folder, string tools, string script)
    {
        var start = new ProcessStartInfo(Path.Combine(tools, "bash"), [Path.Combine(folder, "buoy"), "demo", "--json"])
        {
            RedirectStandardOutput = true, RedirectStandardError = true,
        };
        start.Environment.Clear();
        (start.Environment["PATH"], start.Environment["HOME"], start.Environment["BUOY_SDK_SCRIPT"]) =
            (tools, folder, script);
        using var p = Process.Start(start)!;
        var errors = p.StandardError.ReadToEndAsync();
        string output = p.StandardOutput.ReadToEnd();
        p.WaitForExit();
        return (output + errors.Result).Split('\n');
    }
}
