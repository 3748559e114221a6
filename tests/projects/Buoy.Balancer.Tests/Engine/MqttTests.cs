using System.Net;
using System.Net.Sockets;
using Buoy.Balancer.Engine;
using Buoy.Balancer.Loading;
using Buoy.Balancer.Tests.Control;

namespace Buoy.Balancer.Tests.Engine;

public sealed class MqttTests
{
    [Fact]
    public void Client_OfAnotherProtocol_IsRejectedBeforeTheDelayEnds()
    {
        using var scratch = new Scratch();
        int port = Harness.FreePort();
        File.WriteAllText(scratch["cfg"], $"listen l\nbind 127.0.0.1:{port}\ntcp-request inspect-delay 1h\n"
            + "tcp-request content reject unless { req.payload(0,0),mqtt_is_valid }\n");
        using var rig = new ControlRig(ConfigurationLoader.Load([scratch["cfg"]]).Config!);
        using var plane = new DataPlane(rig.State, rig.Plane.Logs, rig.Plane.Local);
        Assert.Empty(plane.Bind());
        rig.Start();
        plane.Start();
        using var client = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        client.Connect(IPAddress.Loopback, port);
        client.Send("GET / HTTP/1.0\r\n\r\n"u8);
        Assert.True(client.Poll(TimeSpan.FromSeconds(30), SelectMode.SelectRead), "the connection is still open");
    }
}
