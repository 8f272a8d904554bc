-- The database of a small shop, which stands in for yours.
create table customers (id int primary key, city text not null, email text);
create table products (id int primary key, name text not null, price numeric(8, 2) not null);
create table orders (
  id int primary key,
  customer_id int references customers,
  product_id int references products,
  quantity int not null,
  status text not null
);
create schema reports;

insert into customers values (1, 'Lyon', 'one@example.com'), (2, 'Turin', 'two@example.com');
insert into products values (1, 'tea', 4.50), (2, 'teapot', 30.00);
insert into orders values (1, 1, 1, 2, 'paid'), (2, 1, 2, 1, 'refunded'), (3, 2, 2, 1, 'paid'), (4, 2, 1, 4, 'paid');
