using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Buoy.Balancer.Tests.Control;
using Buoy.Balancer.Tests.Engine;
using Buoy.Balancer.Tests.Vtc;

namespace Buoy.Balancer.Tests.RealProcess;

/// <summary>The native program in an empty chroot, with numbered listeners on loopback.</summary>
internal sealed class DeployedBalancer : IDisposable
{
    private const string Head = """
        global
          nbthread 1
          maxconn 200
          expose-experimental-directives
          log stdout len 60000 format raw local0
        defaults
          mode http
          timeout connect 60s
          timeout client 60s
          timeout server 60s
          timeout tarpit 1ms
        listen ready
          bind @0
          http-request return status 204

        """;

    private readonly Scratch _scratch = new();
    private readonly int _port = Harness.FreePort();
    private readonly Process _process;
    private readonly Task<string> _errors;

    /// <param name="sections">In them, <c>@N</c> is the address of listener N, and DIR a directory with a map.</param>
    /// <param name="prefix">The command that runs the program.</param>
    public DeployedBalancer(string sections, params string[] prefix)
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "namespaces need root");
        string text = System.Text.RegularExpressions.Regex.Replace(
            Head + sections + "\n", @" @(\d+)", m => $" {AddressOf(int.Parse(m.Groups[1].Value))}");
        File.WriteAllText(_scratch["cfg"], text.Replace("DIR", _scratch.Folder));
        File.WriteAllText(_scratch["map"], "");
        string[] command = [.. prefix, Deployed.Script, VtcRuns.Ours(), "balancer", "-db", "-f", _scratch["cfg"]];
        _process = Process.Start(new ProcessStartInfo(command[0], command[1..])
        {
            RedirectStandardOutput = true, RedirectStandardError = true,
        })!;
        _process.BeginOutputReadLine();
        _errors = _process.StandardError.ReadToEndAsync();
        for (var clock = Stopwatch.StartNew(); clock.Elapsed.TotalSeconds < 60 && !_process.HasExited && !IsServing;)
        {
            Thread.Sleep(10);
        }

        RequireServing("its start");
        Assert.Empty(Directory.GetFileSystemEntries($"/proc/{_process.Id}/root/"));
        Assert.Contains("Uid:\t65534\t", File.ReadAllText($"/proc/{_process.Id}/status"));
    }

    public IEnumerable<string> Libraries => File.ReadLines($"/proc/{_process.Id}/maps")
        .Select(static line => Path.GetFileName(line.Split(' ')[^1]))
        .Where(static name => name.Contains(".so")).Distinct().Order();

    private bool IsServing => Ask(0).StartsWith("HTTP/1.1 204", StringComparison.Ordinal);

    public Socket Connect(int listener)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { ReceiveTimeout = 30_000 };
        socket.Connect(AddressOf(listener));
        return socket;
    }

    /// <summary>Returns the response up to the end of its headers, or what came before a close or a reset.</summary>
    public string Ask(int listener, string headers = "connection: close\r\n", string path = "/")
    {
        string response = "";
        try
        {
            using var socket = Connect(listener);
            socket.Send(Encoding.Latin1.GetBytes($"GET {path} HTTP/1.1\r\nhost: site.test\r\n{headers}\r\n"));
            byte[] buffer = new byte[4096];
            for (int n; !response.Contains("\r\n\r\n") && (n = socket.Receive(buffer)) > 0;)
            {
                response += Encoding.Latin1.GetString(buffer, 0, n);
            }
        }
        catch (SocketException e) when (e.SocketErrorCode != SocketError.TimedOut)
        {
            // Some actions reset the client.
        }

        return response;
    }

    public void RequireServing(string after)
    {
        if (!IsServing)
        {
            Assert.Fail($"the balancer does not serve after {after}:\n{End()}");
        }
    }

    /// <summary>Ends the balancer, and returns its messages.</summary>
    public string End()
    {
        _process.Kill();
        _process.WaitForExit();
        return _errors.Result;
    }

    public void Dispose()
    {
        _ = End();
        _process.Dispose();
        _scratch.Dispose();
    }

    private IPEndPoint AddressOf(int listener) =>
        new(new IPAddress([127, 1, (byte)(listener / 250), (byte)(1 + (listener % 250))]), _port);
}
