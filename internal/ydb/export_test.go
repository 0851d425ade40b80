package ydb

var Retained = retained
