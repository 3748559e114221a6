using System.Reflection;
using Buoy.Balancer.Engine.Multiplexing;
using Buoy.Balancer.Engine.Tls;
using Buoy.Balancer.Loading;
using Buoy.Balancer.Tests.Control;
using Buoy.Balancer.Tests.Health;

namespace Buoy.Balancer.Tests.Engine;

/// <summary>The objects of a closed TLS connection serve the next client.</summary>
public sealed class TlsReuseTests
{
    [Fact]
    public unsafe void Channel_ThatIsReused_SharesNothingWithItsPreviousClient()
    {
        using var d = new Scratch();
        string certificate = new TestAuthority(Path.GetDirectoryName(d["cfg"])!).Client;
        File.WriteAllText(d["cfg"], $"frontend f\nbind 127.0.0.1:1 ssl crt {certificate}\n");
        var bind = ConfigurationLoader.Load([d["cfg"]]).Config!.Binds[0];
        using var channels = new TlsChannels();
        var channel = channels.Accept(bind, null!, default)!;
        var session = new Http2Session(null, null!, null!) { Tls = channel.Tls };
        Assert.Same(channel.Tls, session.Tls);

        // By reflection, so that a field that is added later cannot be forgotten.
        var fields = (from owner in new object[] { channel, channel.Tls! }
                      from f in owner.GetType().GetFields(BindingFlags.Instance | BindingFlags.NonPublic)
                      where !f.IsInitOnly && f.Name != "_ssl" && !f.Name.Contains("Generation")
                      select (Owner: owner, Field: f, Fresh: f.GetValue(owner))).ToList();
        channel.Close();
        channel.Close();
        fields.ForEach(static f => f.Field.SetValue(f.Owner, UsedValue(f.Field.FieldType)));

        Assert.Same(channel, channels.Accept(bind, null!, default));
        Assert.All(fields, static f => Assert.Equal(f.Fresh, f.Field.GetValue(f.Owner)));
        Assert.Null(session.Tls);
        var second = channels.Accept(bind, null!, default)!;
        Assert.NotSame(channel, second);
        second.Close();
        channel.Close();
    }

    private static object? UsedValue(Type type) => type.IsEnum ? Enum.ToObject(type, 1)
        : Array.Find<object>([true, 1, 1L, 1UL, (nint)1, "x", new byte[1], new string[1]], type.IsInstanceOfType);
}
