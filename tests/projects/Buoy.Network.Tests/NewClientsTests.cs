using System.Security.Cryptography;
using Buoy.Network.Floating;
using Buoy.Network.Guard;

namespace Buoy.Network.Tests;

public sealed class NewClientsTests
{
    private static readonly byte[] Key = [.. Enumerable.Repeat((byte)7, Heartbeats.KeyBytes)];
    private static readonly FlowKey A = new(1, 5000, 443), B = new(2, 5001, 443);
    private readonly Heartbeats _keys = new(Key);

    public NewClientsTests() => _keys.SetKey(3, Key);

    [Fact]
    public void Datagram_HasTheReleasedFormat()
    {
        byte[] text = [.. "BUOYC"u8, 0, 0, 0, 3, 0, 0, 0, 9, 8, 0, 0, 0, 1, 0x13, 0x88, 0x01, 0xBB];
        Assert.Equal([.. text, .. HMACSHA256.HashData(Key, text)[..16]], NewClients.Write(_keys, 3, 9, [A], v4: true));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Datagram_ChangedCutOrOfAStranger_IsIgnored(bool v4)
    {
        byte[] datagram = NewClients.Write(_keys, 3, 9, [A, B], v4);
        var (node, resource, flows) = NewClients.Read(datagram, _keys)!.Value;
        Assert.Equal((3u, 9u), (node, resource));
        Assert.Equal([A, B], flows);
        Assert.Null(NewClients.Read(datagram, new Heartbeats(Key)));
        for (int i = 0; i < datagram.Length; i++)
        {
            Assert.Null(NewClients.Read(datagram.AsSpan(0, i), _keys));
            datagram[i] ^= 8;
            Assert.Null(NewClients.Read(datagram, _keys));
            datagram[i] ^= 8;
        }
    }

    [Fact]
    public void LongestDatagram_FitsTheHeartbeatsBuffer() => Assert.True(
        NewClients.Write(_keys, 3, 9, new FlowKey[NewClients.AtOnce], v4: false).Length <= Heartbeats.MaxBytes);

    [Fact]
    public void Clients_OfTheLastTwoSecondsOfANodesLife_AreKept()
    {
        var clients = new NewClients();
        clients.Add([A], 0);
        clients.Add([B], 1000);
        clients.Forget(aliveAt: 2500);
        Assert.Equal([B], clients.Take());
        Assert.Empty(clients.Take());
    }
}
